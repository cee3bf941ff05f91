package serve

import (
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/assert"
)

// brokenWords lists the keys and versions that take more than one line. On a narrow screen, it lists only their parts.
const brokenWords = `{
	const main = document.querySelector("main"), walker = document.createTreeWalker(main, NodeFilter.SHOW_TEXT), places = [], broken = [];
	let text = "";
	while (walker.nextNode()) {
		const node = walker.currentNode;
		if (!node.previousSibling?.matches?.("wbr")) { text += " "; places.push(null); }
		for (let i = 0; i < node.length; i++) places.push([node, i]);
		text += node.data;
	}
	const words = innerWidth > 1000 ? /[a-z]+(\.[a-z]+){2,}|(kgo|apache-kafka-java)\/[\w.]+/g : /[a-z]+(?=\.[a-z])|(?<=[a-z]\.)[a-z]+|\d+\.\d+\.\d+/g;
	for (const word of text.matchAll(words)) {
		const range = new Range(), [node, last] = places[word.index + word[0].length - 1];
		range.setStart(...places[word.index]);
		range.setEnd(node, last + 1);
		const isHostileName = node.data.includes("evil"), isClass = word[0].startsWith("org.");
		if (!isHostileName && !isClass && new Set([...range.getClientRects()].filter(r => r.width).map(r => Math.round(r.top))).size > 1) broken.push(word[0]);
	}
	broken
}`

func TestKeysAndVersionsDoNotBreakInsideAWord(t *testing.T) {
	reader := newSmallReader(t)
	loseOverrides(t, reader, 9)
	b := newBrowser(t, reader)
	for _, path := range []string{
		"/", "/applications", "/application?id=payments-api", "/application?id=billing", "/keys", "/key?key=max.in.flight.requests.per.connection",
		"/rules", "/history", "/overrides", "/lost-overrides",
	} {
		b.open(path)
		for _, width := range []int64{320, 768, 1024} {
			b.do(chromedp.EmulateViewport(width, 800))
			assert.Empty(t, evalJS[[]string](b, brokenWords), "%s at %d", path, width)
			assert.LessOrEqual(t, evalJS[int64](b, `document.documentElement.scrollWidth`), width, path)
		}
	}
}
