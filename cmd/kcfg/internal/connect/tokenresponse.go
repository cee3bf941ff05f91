package connect

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
)

// issuedToken is a token from a token endpoint.
type issuedToken struct {
	text      string
	expiresIn float64 // in seconds; 0 if absent or unreadable
}

// parseTokenResponse returns the token in a response, or a *noTokenError. Like Kafka, it ignores the content type,
// and lets no other field invalidate a response.
func parseTokenResponse(status int, body []byte, acceptIDToken bool) (issuedToken, error) {
	fields := parseFields(body)
	text := javaTrim(fields.text("access_token"))
	if text == "" && acceptIDToken {
		text = javaTrim(fields.text("id_token"))
	}
	if status/100 == 2 && text != "" {
		return issuedToken{text, fields.number("expires_in")}, nil
	}
	err := &noTokenError{status: status}
	code := cmp.Or(fields.text("error"), fields.text("errorCode")) // Okta uses errorCode for an unknown client
	if _, known := errorCodeRejects[code]; known {
		err.code = code
	}
	return issuedToken{}, err
}

// lifetime returns how long the token remains valid. It uses expires_in or the JWT's exp claim, whichever ends
// first, because brokers enforce the claim. If only one of them is in the future, it trusts that one, because the
// local clock may be wrong.
func (t issuedToken) lifetime(now time.Time) time.Duration {
	const defaultLifetime = 30 * time.Second // enough for the connections of one command
	exp := jwtExpiry(t.text)
	untilExp := exp - float64(now.Unix())
	var seconds float64
	switch {
	case t.expiresIn == 0 && exp == 0:
		return defaultLifetime
	case t.expiresIn > 0 && untilExp > 0:
		seconds = min(t.expiresIn, untilExp)
	default:
		seconds = max(t.expiresIn, untilExp, 0)
	}
	return time.Duration(min(seconds, math.MaxInt32) * float64(time.Second))
}

// jwtExpiry returns the exp claim of a token in Unix seconds, or 0 if there is none.
func jwtExpiry(token string) float64 {
	parts := strings.Split(token, ".")
	if len(parts) != 3 {
		return 0
	}
	payload, err := base64.RawURLEncoding.DecodeString(strings.TrimRight(parts[1], "="))
	if err != nil {
		return 0
	}
	return parseFields(payload).number("exp")
}

// responseFields holds the fields of a JSON object or a form. Numbers have the type json.Number.
type responseFields map[string]any

// parseFields reads the JSON object at the start of body, or else a form, which some older endpoints send.
func parseFields(body []byte) responseFields {
	decoder := json.NewDecoder(bytes.NewReader(bytes.TrimPrefix(body, []byte("\ufeff"))))
	decoder.UseNumber() // a number beyond the range of float64 must not fail the whole object
	var fields responseFields
	if decoder.Decode(&fields) == nil {
		return fields
	}
	fields = make(responseFields)
	if form, err := url.ParseQuery(string(body)); err == nil {
		for name := range form {
			fields[name] = form.Get(name)
		}
	}
	return fields
}

// get returns the field with the given name, or else a field whose name differs only in case.
func (f responseFields) get(name string) any {
	if value, ok := f[name]; ok {
		return value
	}
	for _, other := range slices.Sorted(maps.Keys(f)) {
		if strings.EqualFold(other, name) {
			return f[other]
		}
	}
	return nil
}

// text returns a field that is a string, or else "".
func (f responseFields) text(name string) string {
	text, _ := f.get(name).(string)
	return text
}

// number returns a field that is a finite number, with or without quotes, or else 0.
func (f responseFields) number(name string) float64 {
	unquoted, _ := f.get(name).(json.Number)
	n, err := strconv.ParseFloat(cmp.Or(unquoted.String(), strings.TrimSpace(f.text(name))), 64)
	if err != nil || math.IsNaN(n) || math.IsInf(n, 0) {
		return 0
	}
	return n
}

// errorCodeRejects lists the error codes of RFC 6749, RFC 8707 and Microsoft Entra, and whether each rejects the client's credentials.
var errorCodeRejects = map[string]bool{
	"invalid_client":      true,
	"invalid_grant":       true, // in this grant, the credentials are the grant
	"unauthorized_client": true,
	"access_denied":       true,

	"invalid_request":         false,
	"invalid_scope":           false,
	"invalid_target":          false,
	"invalid_resource":        false,
	"unsupported_grant_type":  false,
	"server_error":            false,
	"temporarily_unavailable": false,
}

// noTokenError is a response without a token. It keeps no free text, because a response may repeat the secret.
type noTokenError struct {
	status int
	code   string // a key of errorCodeRejects, or empty
}

func (e *noTokenError) Error() string {
	text := strings.Join(strings.Fields(fmt.Sprintf("the token endpoint returned %d %s %s", e.status, http.StatusText(e.status), e.code)), " ")
	switch {
	case e.code == "invalid_scope", e.code == "invalid_target", e.code == "invalid_resource":
		return text + "; check the scope and any audience"
	case isRejection(e):
		return text + "; check the client ID and secret, and that the client may use the client credentials grant"
	case e.status/100 == 2:
		return text + " without an access_token; check the URL"
	case e.status == http.StatusNotFound:
		return text + "; check the URL"
	}
	return text
}

// transient reports whether the status is 408, 429 or 5xx, except 501 and 505.
func (e *noTokenError) transient() bool {
	switch e.status {
	case http.StatusRequestTimeout, http.StatusTooManyRequests:
		return true
	case http.StatusNotImplemented, http.StatusHTTPVersionNotSupported:
		return false
	}
	return e.status >= http.StatusInternalServerError
}

// isRejection reports whether err means that a working token endpoint rejected the credentials. The status alone
// cannot tell, because RFC 6749 allows 400 both for wrong credentials and for a malformed request.
func isRejection(err error) bool {
	e, ok := errors.AsType[*noTokenError](err)
	if !ok || e.transient() || e.status >= http.StatusInternalServerError {
		return false
	}
	return e.status == http.StatusUnauthorized || e.status == http.StatusForbidden || errorCodeRejects[e.code]
}
