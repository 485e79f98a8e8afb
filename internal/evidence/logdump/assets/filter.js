const filter = document.getElementById("filter");
function applyFilter() {
  const namespace = filter.elements.namespace.value;
  for (const row of document.querySelectorAll("tr[data-namespace]")) {
    const isDisruption = row.dataset.kind === "fault" || row.dataset.kind === "command";
    const isElsewhere = namespace !== "" && row.dataset.namespace !== namespace && !isDisruption;
    row.hidden = isElsewhere || (row.dataset.kind === "event" && !filter.elements.normal.checked);
  }
}
filter.addEventListener("change", applyFilter);
filter.hidden = false;
applyFilter();
