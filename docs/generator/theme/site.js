// The menu, the tables on a narrow screen, and the search. The search looks for parts of words, so
// it finds `lease_seconds` and Chinese, which MkDocs's own search cannot split into words.
const base = new URL(".", document.currentScript.src);
const [query, menu, results, page] =
    ["query", "menu", "results", "page"].map(id => document.getElementById(id));
const resultsMax = 30;

function element(tag, ...children) {
    const made = document.createElement(tag);
    made.append(...children);
    return made;
}

function showMenu(isOpen) {
    document.body.classList.toggle("with-menu", isOpen);
    menu.setAttribute("aria-expanded", isOpen);
}

// The index is as large as the manual, so it is loaded only for the first search.
let loading;
function loadSections() {
    return loading ??= new Promise(resolve => {
        const script = element("script");
        script.src = new URL("search/sections.js", base);
        script.onload = () => resolve(window.sections);
        document.head.append(script);
    });
}

// A word in a heading counts most, and the words in their order count more than scattered words.
function score(words, heading, text) {
    const [top, body] = [heading.toLowerCase(), text.toLowerCase()];
    if (!words.every(word => top.includes(word) || body.includes(word))) return 0;
    return [...words, words.join(" ")].reduce(
        (sum, word) => sum + 6 * top.includes(word) + Math.min(body.split(word).length - 1, 4), 0);
}

function excerpt(words, text) {
    const word = [words.join(" "), ...words].find(each => text.toLowerCase().includes(each));
    if (!word) return element("p", text.slice(0, 200));
    const start = text.toLowerCase().indexOf(word);
    const end = start + word.length;
    return element(
        "p", start > 70 ? "…" : "", text.slice(Math.max(start - 70, 0), start),
        element("mark", text.slice(start, end)), text.slice(end, end + 150),
        text.length > end + 150 ? "…" : "");
}

function find(words, sections) {
    const titles = new Map(sections.map(([place, title]) => [place, title]));
    // An entry without an anchor is a whole page, which repeats its sections.
    return sections.filter(([place]) => place.includes("#")).map(([place, title, text]) => {
        const heading = [...new Set([titles.get(place.split("#")[0]), title])].join(" › ");
        const weight = place.startsWith("repository/") ? 0.3 : 1;
        return { place, heading, text, score: weight * score(words, heading, text) };
    }).filter(hit => hit.score > 0).sort((a, b) => b.score - a.score);
}

async function search() {
    const sections = await loadSections();
    const words = query.value.toLowerCase().split(/\s+/).filter(Boolean);
    [results.hidden, page.hidden] = [words.length === 0, words.length > 0];
    if (words.length === 0) return;
    const hits = find(words, sections);
    results.replaceChildren(element("h1", hits.length ? "Results" : "Nothing was found"));
    for (const hit of hits.slice(0, resultsMax)) {
        const link = element("a", hit.heading);
        const url = new URL(hit.place, base);
        url.searchParams.set("find", words.join(" "));
        link.href = url;
        results.append(link, excerpt(words, hit.text));
    }
    showMenu(false);
    scrollTo(0, 0);
}

query.addEventListener("input", search);
query.addEventListener("keydown", event => {
    if (event.key === "Enter" && !results.hidden) results.querySelector("a")?.click();
});
menu.addEventListener("click", () => showMenu(!document.body.classList.contains("with-menu")));
// A link within the page loads nothing, so the page has to be shown again.
document.addEventListener("click", event => {
    if (!event.target.closest("nav a, #results a")) return;
    [query.value, results.hidden, page.hidden] = ["", true, false];
    showMenu(false);
});

for (const table of page.querySelectorAll("table")) {
    const cells = [...table.querySelectorAll("td")];
    table.classList.toggle("cards", cells.some(cell => cell.textContent.length > 60));
    for (const cell of cells) cell.dataset.head = table.rows[0].cells[cell.cellIndex].textContent;
}

// A section may be a long table, so a search result leads on to the line that has the words.
addEventListener("load", () => {
    const words = new URLSearchParams(location.search).get("find")?.split(" ");
    const heading = document.querySelector(":target");
    if (!words || !heading) return;
    const has = part => words.every(word => part.textContent.toLowerCase().includes(word));
    const lines = [...page.querySelectorAll("h1, h2, h3, tr, li, p, pre")];
    const rest = lines.slice(lines.indexOf(heading) + 1);
    const end = rest.findIndex(part => part.matches("h1, h2, h3"));
    const hits = (end < 0 ? rest : rest.slice(0, end)).filter(has);
    const line = hits.find(part => part.cells && has(part.cells[0])) ?? hits[0];
    if (has(heading) || !line) return;
    line.classList.add("found");
    line.scrollIntoView({ block: "center" });
});

const chapters = document.getElementById("chapters");
chapters.scrollTop = (chapters.querySelector("[aria-current]")?.offsetTop ?? 0) - innerHeight / 3;
