package cli

import (
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"github.com/kcfg-go/kcfg/cmd/kcfg/internal/textfile"
	"github.com/kcfg-go/kcfg/dynconfig"
)

// change sets a key, or deletes it with a nil value.
type change struct {
	Key   string
	Value *string
}

// changes are what is to be done, by the flags of kafka-configs.sh and by words.
type changes struct {
	all []change
	err error // of the flags; pflag would add the text, which may be a password
}

func (c *changes) add(key string, value *string) {
	c.all = append(c.all, change{strings.TrimSpace(key), value})
}

func (c *changes) addFlags(fs *pflag.FlagSet) {
	flag := func(name, usage string, add func(string) error) {
		fs.Func(name, usage, func(s string) error {
			if err := add(s); err != nil {
				c.err = errors.Join(c.err, fmt.Errorf("--%s: %w", name, err))
			}
			return nil
		})
	}
	flag("set", "set `key=value` (repeatable)", func(s string) error { return c.addWords([]string{"set", s}) })
	flag("delete", "remove the value set for this `key` (repeatable)", func(s string) error { return c.addWords([]string{"delete", s}) })
	flag("add-config", "set `key=value,...`; put values that contain commas in brackets: key=[a,b]", c.addConfig)
	flag("add-config-file", "set every key in this properties `file`", func(path string) error {
		read, err := textfile.ReadProperties(path)
		for key, value := range read {
			c.add(key, &value)
		}
		return err
	})
	flag("delete-config", "delete `key,...`", func(keys string) error {
		for key := range strings.SplitSeq(keys, ",") {
			c.add(key, nil)
		}
		return nil
	})
}

var pairForm = regexp.MustCompile(`^([^=,]+)=(?:\s*\[([^\]]*)\]\s*|([^,]*))(?:,|$)`)

func (c *changes) addConfig(text string) error {
	for text != "" {
		m := pairForm.FindStringSubmatch(text)
		if m == nil {
			return errors.New("expected key=value,...; put values that contain commas in brackets: key=[a,b]")
		}
		c.add(m[1], new(strings.TrimSpace(m[2]+m[3])))
		text = text[len(m[0]):]
	}
	return nil
}

// addWords adds what stands behind the flags: set key=value ... delete key ...
func (c *changes) addWords(words []string) error {
	verb := ""
	for _, word := range words {
		key, value, isPair := strings.Cut(word, "=")
		switch {
		case word == "set" || word == "delete":
			verb = word
		case verb == "set" && isPair:
			c.add(key, &value)
		case verb == "delete" && !isPair:
			c.add(key, nil)
		default:
			return errors.New("invalid change; use --set KEY=VALUE or --delete KEY")
		}
	}
	return nil
}

// keyForm is that of kafka-configs.sh. Loggers have a dollar sign.
var keyForm = regexp.MustCompile(`^[$a-zA-Z0-9._-]+$`)

// check sorts changes and returns what is wrong with them.
func check(t target, c []change) error {
	if len(c) == 0 {
		return errors.New("nothing to change; add --set KEY=VALUE or --delete KEY")
	}
	slices.SortFunc(c, func(x, y change) int { return strings.Compare(x.Key, y.Key) })
	for i, one := range c {
		switch {
		case !keyForm.MatchString(one.Key): // it is not shown: there may be a value in it
			return errors.New("a key must consist of letters, digits and $ . _ -")
		case i > 0 && c[i-1].Key == one.Key:
			return fmt.Errorf("%s is given twice; set or delete each key once", one.Key)
		case !t.ofClients():
		case strings.HasPrefix(strings.ToUpper(one.Key), "SCRAM-"):
			return fmt.Errorf("%s is a credential, which kcfg does not manage; use kafka-configs.sh", one.Key)
		case isQuota(t, one.Key):
			if one.Value == nil {
				continue
			}
			if n, err := strconv.ParseFloat(*one.Value, 64); err != nil || math.IsNaN(n) || math.IsInf(n, 0) {
				return fmt.Errorf("%s=%s: the value must be a number", one.Key, *one.Value)
			}
		case t[0].Type == "ip":
			return fmt.Errorf("%s is not a valid IP quota; use %s", one.Key, strings.Join(ipQuotas[:], ", "))
		default:
			for _, p := range t {
				if !p.all && (p.Name == nil || p.Type == "user" && *p.Name == "") {
					return fmt.Errorf("%s cannot be overridden for a default entity; name the user with --user, or use --all-users", one.Key)
				}
			}
			if one.Value == nil {
				continue
			}
			n, err := dynconfig.Parse(one.Key, *one.Value)
			if err != nil {
				return fmt.Errorf("%w; the quota keys are %s", err, strings.Join(clientQuotas[:], ", "))
			}
			*one.Value = dynconfig.Text(one.Key, n)
		}
	}
	return nil
}
