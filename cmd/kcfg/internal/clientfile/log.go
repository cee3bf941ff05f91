package clientfile

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/kcfg-go/kcfg/pushconfig"
)

const (
	javaHeading       = "Config values:"
	javaVersion       = "Kafka version"
	javaUnsetKey      = " = null ssl."
	javaLastPart      = "socket" // the built-in rules use no key that sorts after this
	librdkafkaHeading = "Client configuration:"
	librdkafkaThread  = "[thrd:"
	grepSeparator     = "--"
	csvFieldEnd       = `",` // starts the line after a Java block in a CSV field

	// Java logs one of these, depending on its version, if two live clients share a client ID.
	duplicateIDException = "InstanceAlreadyExistsException: kafka."
	duplicateIDMessage   = "The mbean of App info"

	// Every version of Java logs a value for these keys, if they apply to the producer or consumer.
	alwaysLoggedKeys = `acks auto.commit.interval.ms auto.offset.reset batch.size bootstrap.servers buffer.memory check.crcs
		client.id compression.type connections.max.idle.ms enable.auto.commit fetch.max.wait.ms fetch.min.bytes
		heartbeat.interval.ms linger.ms max.block.ms max.in.flight.requests.per.connection max.partition.fetch.bytes
		max.request.size metadata.max.age.ms receive.buffer.bytes reconnect.backoff.ms request.timeout.ms retries
		retry.backoff.ms security.protocol send.buffer.bytes session.timeout.ms`

	anyKind = pushconfig.Producer | pushconfig.Consumer | pushconfig.Share | pushconfig.Admin

	maxOpenBlocks = 100      // the number of blocks whose lines may be interleaved
	maxBlockSize  = 64 << 10 // bytes of values
)

var kindsByName = map[string]pushconfig.Kind{"producer": pushconfig.Producer, "consumer": pushconfig.Consumer, "shareconsumer": pushconfig.Share, "adminclient": pushconfig.Admin}

// block is the configuration that a client, or another Kafka class, logged at startup. It consists of a
// heading, such as "ProducerConfig values:", and entries of the form "key = value".
type block struct {
	library, version string
	kind             pushconfig.Kind // 0 for another Java class, or if librdkafka's logger omits it
	line, lastLine   int
	source           string // the host, pod or container; see unwrapper
	heading          string // stable prefix of the first line
	prefix           string // stable prefix of the entries, once started is set
	handle           string // librdkafka's name for the client
	lastKey          string // the greatest of Java's keys so far; Java logs them in alphabetical order
	sourceKey        string // transactional.id or group.id, once the block has shown its value or null
	started          bool
	numbered         bool // the prefix has a line number, so only its letters identify the process
	headless         bool // the heading is missing, so kind has every kind that the keys allow
	ended            bool // later entries with this prefix belong to no block, or to a block without a heading
	indented         bool
	complete         bool // a key from the last part of the block was seen, or the block has ended
	hasTopicConf     bool // librdkafka may log topic settings after the client settings
	topicLine        int  // the line of librdkafka's latest topic heading
	concurrent       bool // the block is known not to be a restart of an earlier client
	fragment         fragment
	envelope         envelope
	suffix           suffix
	entries          []entry
	size             int
}

type entry struct {
	key, value string
	line       int
}

func (b *block) index(key string) int {
	return slices.IndexFunc(b.entries, func(e entry) bool { return e.key == key })
}

func (b *block) value(key string) string {
	if i := b.index(key); i >= 0 {
		return b.entries[i].value
	}
	return ""
}

// recognizer finds blocks in unwrapped lines. It copies the strings that it keeps, because a
// substring would keep a whole chunk of input in memory.
type recognizer struct {
	line          int
	cutLine       int               // the line before the latest cut: 0, or the line of grep's separator
	keys          map[string]string // Kafka's keys, interned
	openBlocks    []*block          // oldest first
	announcements map[string]announcement
	unwrapper     *unwrapper
	clients       clientSet
	err           error
}

// announcement is the content of librdkafka's INIT line, which precedes the configuration.
type announcement struct{ version, handle string }

func newRecognizer(o Options) *recognizer {
	r := &recognizer{
		line:          1,
		keys:          make(map[string]string),
		announcements: make(map[string]announcement),
		clients:       clientSet{options: o, kept: make(map[string]*keptBlock)},
	}
	for _, key := range pushconfig.Keys() {
		r.keys[key] = key
		if key > javaLastPart && o.Rules != nil && o.Rules.Uses(key) {
			r.clients.lateKeys = append(r.clients.lateKeys, key)
		}
	}
	for key := range strings.FieldsSeq(alwaysLoggedKeys) {
		if o.canFail(key) {
			r.clients.requiredKeys = append(r.clients.requiredKeys, key)
		}
	}
	return r
}

// readLine passes an unwrapped line to the handler for the marker that the line contains.
func (r *recognizer) readLine(source, line string) {
	if r.err != nil || len(line) < 2 || line[0] == '#' && !isDigit(line[1]) {
		return
	}
	if line == grepSeparator && source == "" {
		r.cutLine = r.line
		for _, b := range r.openBlocks {
			b.ended = b.started || b.kind == 0
		}
		return
	}
	if strings.HasPrefix(line, csvFieldEnd) && len(r.openBlocks) > 0 {
		if b := r.openBlocks[len(r.openBlocks)-1]; b.lastLine == r.line-1 {
			b.envelope.add(line)
		}
	}
	if prefix, rest, ok := strings.Cut(line, librdkafkaThread); ok {
		_, message, _ := strings.Cut(rest, "]:")
		r.readLibrdkafka(source, prefix, strings.TrimSpace(message))
		return
	}
	if strings.Contains(line, javaHeading) {
		r.readHeadings(source, line)
		return
	}
	if before, value, ok := strings.Cut(line, " ="); ok {
		if strings.Contains(value, javaUnsetKey) { // the rest of a block whose line breaks were removed
			r.readFlattened(r.openHeadlessBlock(java, source), line)
			return
		}
		r.readEntry(source, before, value)
		return
	}
	if prefix, rest, ok := strings.Cut(line, javaVersion); ok {
		r.setVersion(source, stablePrefix(prefix), rest)
		return
	}
	if prefix, rest, ok := strings.Cut(line, duplicateIDException); ok {
		_, id, _ := strings.Cut(strings.TrimSpace(rest), ",id=")
		r.markConcurrent(source, stablePrefix(prefix), id)
	}
	if prefix, rest, ok := strings.Cut(line, duplicateIDMessage); ok {
		_, id, _ := strings.Cut(rest, "id: [")
		id, _, _ = strings.Cut(id, "] already exists")
		r.markConcurrent(source, stablePrefix(prefix), id)
	}
}

// markConcurrent records that the process's latest client with this ID started while another was alive. If
// the prefix matches no block, as when it contains the level or the logger, the source alone decides.
func (r *recognizer) markConcurrent(source, prefix, id string) {
	var latest *block
	for _, b := range slices.Backward(r.openBlocks) {
		if b.library != java || b.kind == 0 || b.isStray(r.clients.hasHeading) || b.value("client.id") != id {
			continue
		}
		if b.sameProcess(source, prefix) {
			latest = b
			break
		}
		if latest == nil && b.source == source {
			latest = b
		}
	}
	if latest != nil {
		latest.concurrent = true
	}
}

// sameProcess reports whether a message with this source and prefix is from the process of a Java block.
func (b *block) sameProcess(source, prefix string) bool {
	if b.numbered {
		return letters(source) == letters(b.source) && strings.HasPrefix(letters(prefix), b.prefix)
	}
	return source == b.source && strings.HasPrefix(prefix, b.prefix)
}

// cutKey splits off the run of key characters at the end of text.
func cutKey(text string) (before, key string) {
	i := len(text)
	for i > 0 && isKeyByte(text[i-1]) {
		i--
	}
	return text[:i], text[i:]
}

// readHeadings starts a Java block. If the logger has removed line breaks, the entries and even
// further blocks follow on the same line.
func (r *recognizer) readHeadings(source, line string) {
	before, rest, more := strings.Cut(line, javaHeading)
	heading := stablePrefix(before)
	sharedEnvelope := r.unwrapper.envelope()
	sharedEnvelope.add(before)
	sharedEnvelope.text = slices.Clip(sharedEnvelope.text) // so that each block appends to its own copy
	for more && r.err == nil {
		b := r.clients.newBlock(java, headingKind(before), source)
		b.heading = heading
		b.envelope = sharedEnvelope
		r.openBlock(b)
		before, rest, more = strings.Cut(rest, javaHeading)
		entries, version, _ := strings.Cut(before, javaVersion)
		b.version = leadingVersion(version)
		r.readFlattened(b, entries)
	}
}

// headingKind returns the kind of the Java class whose name ends text, or 0.
func headingKind(text string) pushconfig.Kind {
	var lower [len("shareconsumer") + 1]byte // avoids an allocation per block
	start := len(lower)
	for i := len(text) - 1; i >= 0 && start > 0 && isKeyByte(text[i]) && text[i] != '.' && text[i] != '-'; i-- {
		start--
		lower[start] = byte(unicode.ToLower(rune(text[i])))
	}
	return kindsByName[string(lower[start:])]
}

// setSuffix records the text after the heading, which the logger is expected to append to each entry too.
func (r *recognizer) setSuffix(b *block, afterHeading string) {
	b.envelope.add(strings.TrimSpace(afterHeading))
	b.suffix = newSuffix(afterHeading, r.unwrapper.columns())
}

// readFlattened reads the entries that follow a Java heading on the same line.
func (r *recognizer) readFlattened(b *block, text string) {
	before, rest, more := strings.Cut(text, " =")
	if !more {
		r.setSuffix(b, text)
	}
	_, key := cutKey(before)
	for more && r.err == nil {
		before, rest, more = strings.Cut(rest, " =")
		value, next := cutKey(before)
		if !more {
			// The logger's pattern may continue after the last value.
			var after string
			value, after, _ = strings.Cut(strings.TrimSpace(before), " ")
			b.envelope.add(after)
		}
		b.started = true
		r.addEntry(b, key, strings.TrimRight(value, " \t|,;"))
		key = next
	}
}

// readEntry adds a line of the form "key = value" to the Java block that it belongs to.
func (r *recognizer) readEntry(source, before, value string) {
	prefix, key := cutKey(before)
	indented := strings.HasSuffix(prefix, "\t") || strings.HasSuffix(prefix, "  ")
	if r.keys[key] == "" {
		if r.line == r.cutLine+1 {
			r.cutLine++ // the next entry still follows the cut
		}
		if indented {
			r.readUnknownKey(source, prefix, key)
		}
		return
	}
	prefix = stablePrefix(prefix)
	b := r.findBlock(java, source, prefix)
	if b == nil && indented {
		b = r.findNumberedBlock(source, prefix, key)
	}
	if b != nil && b.indented && !indented && !b.ended {
		return // the application's own output
	}
	if b != nil && (b.kind == 0 || b.headless) && key < b.lastKey {
		b.ended = true // in a client's block, addEntry reports the conflict instead
	}
	if b == nil || b.ended {
		b = r.openHeadlessBlock(java, source)
	}
	if !b.started {
		b.started = true
		b.prefix = prefix
		b.indented = indented
		if b.numbered {
			b.prefix = letters(prefix)
		}
	}
	r.addEntry(b, key, value)
}

// readUnknownKey reads an indented entry that no client logs, but another Java class may.
func (r *recognizer) readUnknownKey(source, prefix, key string) {
	b := r.findBlock(java, source, stablePrefix(prefix))
	switch {
	case b == nil || b.ended:
	case b.kind == 0 && key > b.lastKey:
		b.lastKey = strings.Clone(key)
	case b.headless && b.lastKey < "value" && key > "ssl.u" && !strings.HasPrefix(key, "transaction"):
		// After their ssl.* keys, clients log only transaction.* and value.*, unlike Streams, Connect and brokers.
		b.kind = 0
	}
}

// findNumberedBlock returns the Java block that an entry continues although its prefix is new, or nil. For
// example, grep prints "app.log:12:" before a heading and "app.log-13-" before the first entry. A block
// whose first entry had the prefix of its heading never matches, because digits also tell replicas apart.
func (r *recognizer) findNumberedBlock(source, prefix, key string) *block {
	source = letters(source)
	prefix = letters(prefix)
	for _, b := range slices.Backward(r.openBlocks) {
		matches := b.numbered && b.prefix == prefix && key > b.lastKey || !b.started && strings.HasPrefix(letters(b.heading), prefix)
		isSecondEntry := b.fragment.keys == 1 && b.lastLine == r.line-1 && key > b.lastKey && letters(b.prefix) == prefix
		if (matches || isSecondEntry) && !b.ended && b.library == java && letters(b.source) == source {
			b.numbered = true
			b.prefix = prefix
			return b
		}
	}
	return nil
}

// letters returns the lowercase letters of text.
func letters(text string) string {
	return strings.Map(func(c rune) rune {
		if c < 'a' || c > 'z' {
			return -1
		}
		return c
	}, text)
}

// openHeadlessBlock starts a block for an entry whose heading is not in the log.
func (r *recognizer) openHeadlessBlock(library, source string) *block {
	b := r.clients.newBlock(library, anyKind, source)
	b.headless = true
	b.fragment.followsCut = r.line == r.cutLine+1
	b.envelope = r.unwrapper.envelope()
	r.openBlock(b)
	return b
}

// trackHeadlessEntry infers what the missing heading would have said.
func (b *block) trackHeadlessEntry(key, value string) {
	kinds := pushconfig.KindsOf(key)
	if strings.HasSuffix(key, "serializer") {
		b.kind = kinds
	} else if b.kind.Overlaps(kinds) {
		b.kind &= kinds
	}
	if key > b.lastKey {
		b.fragment.add(value)
	}
}

// findBlock returns the latest open block that an entry with this source and prefix can belong to, or nil. A
// block without entries matches if its heading begins with the prefix.
func (r *recognizer) findBlock(library, source, prefix string) *block {
	for _, b := range slices.Backward(r.openBlocks) {
		matches := b.started && b.prefix == prefix || !b.started && strings.HasPrefix(b.heading, prefix)
		if matches && b.source == source && b.library == library {
			return b
		}
	}
	return nil
}

// setVersion sets the Java version of the blocks that the process has logged since its previous version line.
func (r *recognizer) setVersion(source, prefix, text string) {
	version := leadingVersion(text)
	for _, b := range slices.Backward(r.openBlocks) {
		if b.library != java || !b.started || !b.sameProcess(source, prefix) {
			continue
		}
		if b.version != "" || version == "" {
			return
		}
		b.version = version
	}
}

func leadingVersion(text string) string {
	text = strings.TrimLeft(text, " :")
	end := 0
	for end < min(len(text), 32) && isDigit(text[0]) && isKeyByte(text[end]) {
		end++
	}
	return strings.Clone(text[:end])
}

// handleKind returns the kind in a name such as rdkafka#producer-1, or 0.
func handleKind(text string) pushconfig.Kind {
	switch {
	case strings.Contains(text, "#producer-"):
		return pushconfig.Producer
	case strings.Contains(text, "#consumer-"):
		return pushconfig.Consumer
	}
	return 0
}

// readLibrdkafka reads one line of librdkafka's debug output. It relies only on the message, because each
// language binding formats the prefix differently.
func (r *recognizer) readLibrdkafka(source, before, message string) {
	prefix := stablePrefix(before)
	if rest, ok := strings.CutPrefix(message, "librdkafka v"); ok {
		if len(r.announcements) > maxClients {
			clear(r.announcements)
		}
		handle, _, _ := strings.Cut(rest, " initialized")
		// Store the announcement under the prefix of the lines that follow, which have the facility CONF.
		r.announcements[strings.ReplaceAll(source+prefix, "INIT ", "CONF ")] = announcement{leadingVersion(rest), stablePrefix(handle[strings.IndexByte(handle, ')')+1:])}
		return
	}
	if after, ok := strings.CutPrefix(message, librdkafkaHeading); ok {
		announced := r.announcements[source+prefix]
		delete(r.announcements, source+prefix)
		handle := source + prefix + announced.handle
		b := &block{
			library:  librdkafka,
			version:  announced.version,
			kind:     handleKind(handle),
			handle:   handle,
			source:   source,
			heading:  prefix,
			envelope: r.unwrapper.envelope(),
		}
		b.envelope.add(before)
		r.setSuffix(b, after)
		r.openBlock(b)
		return
	}
	b := r.findBlock(librdkafka, source, prefix)
	key, value, isEntry := strings.Cut(message, " =")
	if isEntry && b == nil && r.keys[kafkaName(key)] != "" {
		b = r.openHeadlessBlock(librdkafka, source)
		b.handle = source + prefix
		b.kind = cmp.Or(handleKind(b.handle), anyKind)
	}
	switch {
	case isEntry && b != nil:
		b.started = true
		b.prefix = prefix
		key = kafkaName(key)
		b.trackLibrdkafkaKey(key)
		r.addEntry(b, key, value)
	case b != nil && strings.HasPrefix(message, "Topic ") && strings.Contains(message, " configuration") && !strings.Contains(message, "(default"):
		// A topic's settings get a separate block, so that they neither hide nor are hidden by the client's.
		topic := *b
		topic.entries = slices.Clone(b.entries)
		topic.concurrent = true
		topic.topicLine = r.line
		b.complete = true
		r.openBlock(&topic)
	case b != nil && strings.Contains(message, " configuration"):
		b.topicLine = r.line
	case b == nil && len(r.openBlocks) > 0:
		// A message of another facility shows that the client has logged its whole configuration.
		last := r.openBlocks[len(r.openBlocks)-1]
		_, name, _ := strings.Cut(last.prefix, "CONF ")
		if last.library == librdkafka && last.source == source && strings.HasSuffix(prefix, name) {
			last.complete = true
		}
	}
}

// trackLibrdkafkaKey marks the block complete once the log reaches the topic settings, or shows
// that there are none. librdkafka logs only the keys that are set, in a fixed order.
func (b *block) trackLibrdkafkaKey(key string) {
	switch key {
	case "default_topic_conf":
		b.hasTopicConf = true
		b.complete = false
	case "group.id", "enable.idempotence", "linger.ms", "compression.type", "dr_msg_cb": // logged after default_topic_conf
		b.complete = b.complete || !b.hasTopicConf
	}
	b.complete = b.complete || b.topicLine > 0 || key == "acks"
}

// openBlock starts to collect the entries of a block. If too many blocks are open, it closes the oldest, but
// prefers a stray entry, so that the application's output cannot push out a block that is still being logged.
func (r *recognizer) openBlock(b *block) {
	b.line = r.line
	r.clients.hasHeading = r.clients.hasHeading || !b.headless
	if len(r.openBlocks) == maxOpenBlocks {
		i := 0
		if b.headless {
			i = max(0, slices.IndexFunc(r.openBlocks, func(old *block) bool { return old.fragment.keys == 1 && old.isStray(true) }))
		}
		r.err = r.clients.add(r.openBlocks[i])
		r.openBlocks = slices.Delete(r.openBlocks, i, i+1)
	}
	r.openBlocks = append(r.openBlocks, b)
}

// addEntry cleans up a value and adds it to a block. It skips unknown keys, and unset or redacted values.
func (r *recognizer) addEntry(b *block, key, value string) {
	b.lastLine = r.line
	if b.suffix != (suffix{}) {
		value = b.suffix.trim(value, r.unwrapper.columns() != "")
	}
	key = r.keys[key]
	value, _, _ = strings.Cut(value, "\t") // further columns may follow
	value = strings.TrimSpace(value)
	if b.headless {
		b.trackHeadlessEntry(key, value)
	}
	b.lastKey = max(b.lastKey, key)
	isRedacted := value == "[hidden]" || value == "[redacted]"
	if (key == "transactional.id" || key == "group.id") && !isRedacted && !strings.Contains(value, "***") {
		b.sourceKey = key
	}
	if key == "" || value == "null" || isRedacted || key == "compression.type" && value == "inherit" {
		return
	}
	switch i := b.index(key); {
	case i < 0:
		b.size += len(value)
		b.entries = append(b.entries, entry{key, strings.Clone(value), r.line})
	case b.entries[i].value == value: // a repeated entry
	case b.entries[i].line <= b.topicLine: // a topic setting overrides the client setting
		b.size += len(value) - len(b.entries[i].value)
		b.entries[i] = entry{key, strings.Clone(value), r.line}
	case b.headless: // the rest of another block
		next := *b
		next.entries = nil
		next.size = 0
		next.lastKey = ""
		next.sourceKey = ""
		next.fragment = fragment{}
		next.kind = cmp.Or(handleKind(b.handle), anyKind)
		r.openBlock(&next)
		r.addEntry(&next, key, value)
	case b.kind != 0:
		r.err = fmt.Errorf("line %d: the block at line %d already has a different %s; check the log of each process separately", r.line, b.line, key)
	}
	if b.size > maxBlockSize {
		r.err = fmt.Errorf("line %d: this block is larger than the limit of %d KiB", b.line, maxBlockSize>>10)
	}
}

// finish closes the open blocks and returns the clients of the log.
func (r *recognizer) finish() (*File, error) {
	if r.err != nil {
		return nil, r.err
	}
	for _, b := range r.openBlocks {
		if err := r.clients.add(b); err != nil {
			return nil, err
		}
	}
	return r.clients.toFile()
}
