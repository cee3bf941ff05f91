// The pages work without this script. It adds keyboard access to the search and to commands, refreshes the page every
// five seconds unless the tab is hidden, keeps the page's age current, shows a banner while the server does not answer,
// and keeps lines from wrapping inside a flag, a key or a version.
addEventListener("keydown", (e) => {
  const search = document.getElementById("q");
  if (e.key !== "/" || e.ctrlKey || e.metaKey || document.activeElement === search) return;
  e.preventDefault();
  if (search) search.select();
  else location.assign(document.querySelector(".logo").href + "applications#q");
});

// Selecting the focused command lets Ctrl+C copy it.
addEventListener("focusin", (e) => {
  if (e.target.matches(".line")) getSelection().selectAllChildren(e.target);
});

// The server has moved the token to a cookie. Keep it out of the links that users share.
const address = new URL(location.href);
if (address.searchParams.has("token")) {
  address.searchParams.delete("token");
  history.replaceState(null, "", address);
}

// rewriteTexts splits each text within some elements at a pattern with one group, and replaces each match.
function rewriteTexts(page, selector, pattern, replace) {
  const walker = document.createTreeWalker(page.querySelector("main"), NodeFilter.SHOW_TEXT);
  const texts = [];
  while (walker.nextNode()) {
    const text = walker.currentNode;
    if (pattern.test(text.data) && text.parentElement.closest(selector)) texts.push(text);
  }
  for (const text of texts) text.replaceWith(...text.data.split(pattern).map((part, i) => (i % 2 ? replace(part) : part)));
}

const box = (className, textContent) => Object.assign(document.createElement("span"), { className, textContent });

// wordBox returns a box for a key or a version. If a line is too short for it, it breaks between its parts. A box widens
// its table, so it must not hold a long part.
function wordBox(word) {
  const parts = word.split(/(?<=[/=@,])|(?<=\.)(?=[a-z])/i);
  if (parts.some((part) => part.length > 26)) return word;
  const whole = box(word.length <= 40 ? "word short" : "word", "");
  whole.append(...parts.flatMap((part, i) => (i ? [document.createElement("wbr"), part] : [part])));
  return whole;
}

// keepWordsWhole puts each flag with its value into one box, because browsers break lines after a hyphen. It does the same
// for keys and versions, which a table would break anywhere to make room for its other columns.
function keepWordsWhole(page) {
  rewriteTexts(page, "main", /(?<= )(--\S+(?: [^\s-]\S*)?)/, (flag) => box("flag", flag));
  const key = /(?<!\S)([("]?[a-z]+(?:\.[a-z]\w*)+\S*)/;
  rewriteTexts(page, "code, dd, h1, p, a[href^='key?']", key, wordBox);
  const version = /(?<!\S)((?:[\w-]{1,24}\/)?v?\d+\.\d+\S*)/;
  rewriteTexts(page, "main", version, wordBox);
}
keepWordsWhole(document);

const banner = Object.assign(document.createElement("p"), { id: "stale", className: "note error", role: "alert" });
let loadedAt = Date.now();
let waiting = false;
let loggedOut = false; // the server rejected the last refresh, as it does after a restart, which changes the token

// setText leaves an unchanged text alone, so that it stays selected and screen readers do not repeat it.
function setText(element, text) {
  if (element.textContent !== text) element.textContent = text;
}

// showAge adds the time since the page was loaded to the age that the server gave, because the two clocks may differ.
function showAge() {
  const age = document.getElementById("age");
  const minutes = Math.floor((Number(age?.dataset.seconds ?? 0) + (Date.now() - loadedAt) / 1000) / 60);
  const ago = minutes < 60 ? `${minutes} min ago` : `${Math.floor(minutes / 60)} h ago`;
  if (age && minutes > 0) setText(age, `Updated ${ago}`);
  const advice = loggedOut
    ? "You are logged out. Open the new link that kcfg serve printed, or reload the page if you use a password."
    : "Check that kcfg serve is running, or reload the page.";
  setText(banner, `This page cannot be refreshed${minutes > 0 ? ` and was updated ${ago}` : ""}. ${advice}`);
}

// fetchPage returns the response's status, and its page if kcfg sent one. A proxy may answer with its own error or sign-in page.
async function fetchPage() {
  try {
    const response = await fetch(location.href, { signal: AbortSignal.timeout(15000) });
    const page = new DOMParser().parseFromString(await response.text(), "text/html");
    return { status: response.status, page: page.querySelector("main[data-kcfg] + footer") && page };
  } catch {
    return {};
  }
}

// update makes a node equal to its fresh copy. It replaces only what differs, so the rest keeps its focus, selection and
// typed text. A command is replaced as a whole, so that a selection never turns into another command.
function update(node, fresh) {
  if (node.isEqualNode(fresh)) return;
  if (node.nodeName === "CODE" || !node.cloneNode().isEqualNode(fresh.cloneNode())) return node.replaceWith(fresh);
  const children = [...node.childNodes];
  const freshChildren = [...fresh.childNodes];
  let end = null; // the first of the unchanged children at the end
  while (children.at(-1)?.isEqualNode(freshChildren.at(-1) ?? null)) {
    end = children.pop();
    freshChildren.pop();
  }
  freshChildren.forEach((child, i) => (children[i] ? update(children[i], child) : node.insertBefore(child, end)));
  for (const child of children.slice(freshChildren.length)) child.remove();
}

async function refresh() {
  showAge();
  if (document.hidden || waiting) return;
  waiting = true;
  const { status, page: updated } = await fetchPage();
  waiting = false;
  loggedOut = status === 401;
  if (!updated) {
    showAge();
    if (!banner.isConnected) document.getElementById("outage").prepend(banner);
    return;
  }
  banner.remove();
  keepWordsWhole(updated);
  document.title = updated.title;
  for (const selector of [".fold", "details:not(.fold)"]) {
    const shown = document.querySelectorAll(selector);
    updated.querySelectorAll(selector).forEach((details, i) => (details.open = shown[i]?.open));
  }
  for (const tag of ["main", "footer"]) update(document.querySelector(tag), updated.querySelector(tag));
  loadedAt = Date.now();
}
setInterval(refresh, 5000);
document.addEventListener("visibilitychange", refresh);
