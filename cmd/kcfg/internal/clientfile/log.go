package clientfile

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/kcfg-go/kcfg/pushconfig"
	"github.com/kcfg-go/kcfg/sensitive"
)

var (
	heading = regexp.MustCompile(`(ShareConsumer|Producer|Consumer|AdminClient)?Config values:|\|CONF\|[^|]*#(producer|consumer)-\d+\|.*Client configuration:`)
	entry   = regexp.MustCompile(`^(|.*?\s)([a-z][a-z0-9.]*) =(?: (.*))?$`)
	version = regexp.MustCompile(`Kafka version ?: (\d[\w.-]*)`)
	// noise differs between the lines of one process: colors and times.
	noise = regexp.MustCompile(`\x1b\[[\d;]*m|\d\d:\d\d:\d\d[\d.,]*|\d{10}\.\d+`)
	// process is the name that docker compose and kubectl put before a line.
	process = regexp.MustCompile(`^[a-zA-Z][\w.-]* +\||^\[pod/[^\]]+\]`)
	// escapes are those of JSON and syslog, which put a block into one line.
	escapes = strings.NewReplacer(`\r`, "", `\n`, "\n", `\t`, "\t", `\u0009`, "\t", `\u003d`, "=", "#012", "\n", "#011", "\t")

	kinds = map[string]pushconfig.Kind{"producer": pushconfig.Producer, "consumer": pushconfig.Consumer, "shareconsumer": pushconfig.Share, "adminclient": pushconfig.Admin}
)

// block is the configuration that a client has logged. Its kind is 0 for that of another class.
type block struct {
	*Client
	heading string // without noise
	line    int
	last    string // key; Java sorts them
}

// readLog returns the last block of each process, client id and kind.
func readLog(text string, o Options) *File {
	var blocks []*block
	n, headless := 0, 0
	for line := range strings.Lines(text) {
		if n++; !strings.Contains(line, " =") && !strings.Contains(line, "onfig") && !strings.Contains(line, "Kafka version") || line[0] == '#' && !strings.HasPrefix(line, "#011") {
			continue
		}
		for part := range strings.SplitSeq(escapes.Replace(noise.ReplaceAllString(line, "")), "\n") {
			if blocks = readLine(blocks, part, n); len(blocks)+headless == 0 {
				if m := entry.FindStringSubmatch(part); len(m) > 2 && pushconfig.KindsOf(m[2]) != 0 {
					headless = n
				}
			}
		}
	}
	f, seen := new(File), make(map[string]bool)
	if headless > 0 && len(blocks) > 0 {
		f.note(headless, "the log begins inside a block: that client is not judged")
	}
	for _, b := range slices.Backward(blocks) {
		name := process.FindString(b.heading) + b.Kind.String() + " " + b.Values["client.id"]
		if b.Kind == 0 || o.Kind != 0 && !o.Kind.Overlaps(b.Kind) || seen[name] {
			continue
		}
		if seen[name] = !b.is(java) || b.last >= "socket"; !seen[name] {
			f.note(b.line, "this block is cut off: the keys behind its end are not judged")
		}
		if strings.EqualFold(b.Values["group.protocol"], "consumer") {
			maps.DeleteFunc(b.Values, func(key, _ string) bool { return slices.Contains(classicKeys, key) })
		}
		if b.dropOtherKinds(); len(b.Values) > 0 {
			f.Clients = append(f.Clients, b.Client)
		}
	}
	slices.Reverse(f.Clients)
	return f
}

func readLine(blocks []*block, line string, n int) []*block {
	if m := heading.FindStringSubmatch(line); m != nil {
		b := &block{Client: newClient(java, kinds[strings.ToLower(m[1]+m[2])]), heading: strings.TrimSpace(line), line: n}
		if m[2] != "" {
			b.Software = librdkafka
		}
		return append(blocks, b)
	}
	open := blocks[max(0, len(blocks)-100):]
	if m := version.FindStringSubmatch(line); m != nil {
		for _, b := range open {
			if b.Software == java {
				b.Software += "/" + m[1]
			}
		}
	}
	m := entry.FindStringSubmatch(line)
	if m == nil || len(open) == 0 {
		return blocks
	}
	// The lines of several processes may be mixed. Each begins as its heading does.
	b, prefix := open[len(open)-1], strings.TrimSpace(m[1])
	for _, other := range open {
		if strings.HasPrefix(other.heading, prefix) {
			b = other
		}
	}
	key, value := kafkaName(m[2]), strings.TrimSpace(m[3])
	if pushconfig.KindsOf(key) == 0 || b.is(java) && key <= b.last || b.is(librdkafka) && !strings.Contains(prefix, "|CONF|") {
		return blocks
	}
	if pushconfig.TypeOf(key) == sensitive.List {
		value = strings.ReplaceAll(strings.Trim(value, "[]"), "class ", "")
	}
	if b.last = key; value != "null" {
		b.Values[key], b.Lines[key] = value, n
	}
	return blocks
}
