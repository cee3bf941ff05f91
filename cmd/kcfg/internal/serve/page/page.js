// The pages work without this script. It makes the / key select the search field, and it refreshes the page
// every five seconds unless the tab is hidden or the user is interacting with the page.
addEventListener("keydown", (e) => {
  const search = document.querySelector("input[type=search]");
  if (e.key !== "/" || e.ctrlKey || e.metaKey || !search || document.activeElement === search) return;
  e.preventDefault();
  search.select();
});
setInterval(async () => {
  const inUse = document.hidden || document.querySelector("details[open]") || String(getSelection()) || document.activeElement !== document.body;
  if (inUse) return;
  const response = await fetch(location.href).catch(() => null);
  if (!response?.ok) return;
  const updated = new DOMParser().parseFromString(await response.text(), "text/html");
  for (const tag of ["main", "footer"]) document.querySelector(tag).replaceWith(updated.querySelector(tag));
}, 5000);
