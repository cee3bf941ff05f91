package connect

import (
	"math"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestATokenLivesUntilTheEarlierOfExpiresInAndExp(t *testing.T) {
	now := time.Unix(1000, 0)
	inAnHour, expired := jwtWith(`{"exp":4600.0}`), jwtWith(`{"exp":900}`)
	for _, c := range []struct {
		token, expiresIn string
		want             time.Duration
	}{
		{"opaque", `1.5`, 1500 * time.Millisecond},
		{"opaque", `"60"`, time.Minute},
		{"opaque", `-1`, 0},
		{"opaque", `1e300`, math.MaxInt32 * time.Second},
		{"opaque", `0`, 30 * time.Second},
		{"opaque", `1e999`, 30 * time.Second},
		{"opaque", `"NaN"`, 30 * time.Second},
		{"opaque", `"Inf"`, 30 * time.Second},
		{"opaque", `{"seconds":60}`, 30 * time.Second},
		{jwtWith(`{"exp":"soon"}`), `null`, 30 * time.Second},
		{jwtWith(`{"exp":1e300}`), `null`, math.MaxInt32 * time.Second},
		{inAnHour, `60`, time.Minute},
		{inAnHour, `3600000`, time.Hour},
		{inAnHour, `"soon"`, time.Hour},
		{inAnHour, `-1`, time.Hour},
		{expired, `60`, time.Minute},
		{expired, `null`, 0},
	} {
		token, err := parseTokenResponse(http.StatusOK, []byte(`{"access_token":"`+c.token+`","expires_in":`+c.expiresIn+`}`), true)
		require.NoError(t, err, c)
		assert.Equal(t, c.want, token.lifetime(now), c)
	}
}

func TestOnlyAnAnswerAboutTheCredentialsIsARejection(t *testing.T) {
	for _, c := range []struct {
		status int
		body   string
		want   bool
	}{
		{401, `<html>hunter2</html>`, true},
		{403, `{"error":"hunter2"}`, true},
		{400, `{"error":"invalid_client","error_description":"hunter2"}`, true},
		{400, `{"error":"unauthorized_client","error_description":{}}`, true},
		{400, `{"error":"invalid_grant"}`, true},
		{400, `{"errorCode":"invalid_client"}`, true},
		{200, `error=invalid_client`, true},
		{200, `{}`, false},
		{400, ``, false},
		{400, `{"error":"invalid_request"}`, false},
		{400, `{"error":"invalid_scope"}`, false},
		{404, `{"error":"hunter2"}`, false},
		{407, ``, false},
		{429, `{"error":"access_denied"}`, false},
		{500, `{"error":"invalid_client"}`, false},
		{501, `{"error":"invalid_client"}`, false},
	} {
		_, err := parseTokenResponse(c.status, []byte(c.body), true)
		require.Error(t, err, c)
		assert.Equal(t, c.want, isRejection(err), c)
		assert.NotContains(t, err.Error(), "hunter2")
	}
}

func FuzzParseTokenResponse(f *testing.F) {
	f.Add(200, `{"access_token":"`+testJWT+`","expires_in":3598.99}`)
	f.Add(200, `id_token=a.e30.c&expires_in=1e99`)
	f.Add(401, `{"error":"invalid_client"}`)
	f.Fuzz(func(t *testing.T, status int, body string) {
		token, err := parseTokenResponse(status, []byte(body), true)
		if err != nil {
			assert.Regexp(t, `^the token endpoint returned -?\d+[\w ';,-]{0,160}$`, err.Error())
			return
		}
		assert.NotEmpty(t, javaTrim(token.text))
		assert.GreaterOrEqual(t, token.lifetime(time.Unix(1000, 0)), time.Duration(0))
	})
}
