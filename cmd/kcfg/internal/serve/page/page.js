// The pages work without this script. It makes the / key select the search field, and it refreshes the page
// every five seconds unless the tab is hidden or the user is interacting with the page. It also
// keeps the page's age current, and shows a banner while the server does not answer, and keeps commands from wrapping
// inside a flag.
addEventListener("keydown", (e) => {
  const search = document.querySelector("input[type=search]");
  if (e.key !== "/" || e.ctrlKey || e.metaKey || !search || document.activeElement === search) return;
  e.preventDefault();
  search.select();
});

// keepFlagsWhole puts each flag and its value into one box, because browsers break lines after a hyphen.
function keepFlagsWhole() {
  const walker = document.createTreeWalker(document.querySelector("main"), NodeFilter.SHOW_TEXT);
  const texts = [];
  while (walker.nextNode()) if (walker.currentNode.data.includes(" --")) texts.push(walker.currentNode);
  const box = (textContent) => Object.assign(document.createElement("span"), { className: "flag", textContent });
  for (const text of texts) text.replaceWith(...text.data.split(/(?<= )(--\S+(?: [^\s-]\S*)?)/).map((part, i) => (i % 2 ? box(part) : part)));
}
keepFlagsWhole();

const banner = Object.assign(document.createElement("p"), { id: "stale", className: "note error", role: "alert" });
let loadedAt = Date.now();
let waiting = false;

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
  setText(banner, `This page cannot be refreshed${minutes > 0 ? ` and was updated ${ago}` : ""}. Check that kcfg serve is running, or reload the page.`);
}

// fetchPage returns null unless kcfg answers, with any status. A proxy may answer with its own error or sign-in page.
async function fetchPage() {
  try {
    const response = await fetch(location.href, { signal: AbortSignal.timeout(15000) });
    const page = new DOMParser().parseFromString(await response.text(), "text/html");
    return page.querySelector("main[data-kcfg] + footer") ? page : null;
  } catch {
    return null;
  }
}

async function refresh() {
  showAge();
  if (document.hidden || waiting) return;
  waiting = true;
  const updated = await fetchPage();
  waiting = false;
  if (!updated) {
    if (!banner.isConnected) document.querySelector("main").prepend(banner);
    return;
  }
  banner.remove();
  // An unfolded banner does not stop the refresh, because its commands must disappear when they are outdated.
  const inUse = document.querySelector("details[open]:not(.fold)") || String(getSelection()) || !document.activeElement.matches("body, .fold > summary");
  if (inUse) return;
  const folds = [...document.querySelectorAll(".fold")].map((fold) => ({ open: fold.open, focused: fold.contains(document.activeElement) }));
  for (const tag of ["main", "footer"]) document.querySelector(tag).replaceWith(updated.querySelector(tag));
  document.querySelectorAll(".fold").forEach((fold, i) => {
    fold.open = folds[i]?.open;
    if (folds[i]?.focused) fold.querySelector("summary").focus({ preventScroll: true });
  });
  keepFlagsWhole();
  loadedAt = Date.now();
}
setInterval(refresh, 5000);
document.addEventListener("visibilitychange", refresh);
