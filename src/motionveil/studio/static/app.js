// The studio's page. The server holds all state but the time, the view, the selection and the tool.

const $ = (id) => document.getElementById(id);
const all = (selector) => [...document.querySelectorAll(selector)];
const HINTS = {
  person: "Click the person, or drag a box around them. They are followed forwards and backwards.",
  area: "Drag a box. It stays in place.",
  moving: "Drag a box around the thing. It moves with it.",
  similar: "Click a thing. All that looks like it is hidden.",
  merge: "Click the other track, in the frame or on the timeline.",
};
const page = { video: null, time: 0, selected: null, tool: null, boxes: [], zoom: 1, changes: 0 };

function element(tag, properties = {}, ...children) {
  const { label, pressed, ...others } = properties;
  const made = Object.assign(document.createElement(tag), others);
  if (label) made.setAttribute("aria-label", label);
  if (pressed !== undefined) made.setAttribute("aria-pressed", pressed);
  made.append(...children);
  return made;
}

/** Replaces the children of a container, and keeps the focus on the same control. */
function fill(container, children) {
  const focused = container.contains(document.activeElement) && document.activeElement.id;
  container.replaceChildren(...children);
  if (focused) $(focused)?.focus();
}

function place(box, [left, top, right, bottom]) {
  const sides = { left, top, width: right - left, height: bottom - top };
  for (const [name, share] of Object.entries(sides)) box.style[name] = `${100 * share}%`;
  return box;
}

function showError(text) {
  Object.assign($("error"), { hidden: !text, textContent: text ? text[0].toUpperCase() + text.slice(1) + "." : "" });
}

async function request(method, path, body) {
  const sent = body instanceof File || body === undefined ? body : JSON.stringify(body);
  const response = await fetch(path, { method, body: sent }).catch(() => {
    throw new Error("the studio does not answer; start it again, and your edits will be there");
  });
  if (!response.ok) throw new Error((await response.json().catch(() => ({}))).error ?? "open the address in the terminal again");
  return response;
}

const json = async (...given) => (await request(...given)).json();
const url = (path = "") => `/api/videos/${page.video.id}${path}`;
const clock = (time) => `${Math.floor(time / 60)}:${(time % 60).toFixed(2).padStart(5, "0")}`;
const trackOf = (key) => page.video.tracks?.find((track) => track.key === key);
const nameOf = (track) => (track?.number ? `Person ${track.number}` : track ? "Area" : "Cover");
addEventListener("unhandledrejection", (event) => showError(event.reason.message));

// The list of videos

async function showList() {
  const videos = await json("GET", "/api/videos");
  if (location.hash.length > 1) return;
  fill($("videos"), videos.map((video) => {
    const state = video.task ? `${video.task[0]} ${Math.round(100 * video.task[1])} %` : video.error ?? "";
    const remove = async () => confirm(`Delete the scene, edits and result of ${video.name}?`) && request("DELETE", `/api/videos/${video.id}`).then(showList);
    const download = video.hasResult ? element("a", { href: `/api/videos/${video.id}/files/result`, download: "" }, "Download") : "";
    const button = element("button", { id: `delete-${video.id}`, onclick: remove, label: `Delete ${video.name}` }, "Delete");
    return element("li", {}, element("a", { id: `open-${video.id}`, href: `#${video.id}` }, video.name), state, download, button);
  }));
  const waiting = videos.filter((video) => !video.task && !video.hasResult);
  $("create-all").hidden = videos.length < 2 || !waiting.length;
  $("create-all").onclick = () => Promise.all(waiting.map((video) => request("POST", `/api/videos/${video.id}/result`, {}))).then(showList);
  if (videos.some((video) => video.task)) setTimeout(showList, 700);
}

async function upload(files) {
  const added = [];
  for (const file of files) added.push(await json("POST", `/api/videos?name=${encodeURIComponent(file.name)}`, file));
  $("upload").value = "";
  if (added.length === 1) location.hash = added[0].id;
  else await showList();
}

async function route() {
  const id = location.hash.slice(1);
  Object.assign(page, { video: null, time: 0, selected: null, tool: null, boxes: [] });
  [$("start").hidden, $("editor").hidden, $("history").hidden, $("title").textContent] = [!!id, true, true, "Videos"];
  showError(null);
  $("frame").removeAttribute("src");
  if (id) update(await json("POST", `/api/videos/${id}/scene`));
  else await showList();
}

// Changes

/** Takes a new state of the video, and keeps asking for it while a task runs. */
function update(video) {
  if (video.id !== location.hash.slice(1)) return;
  const before = page.video;
  page.video = video;
  if (video.error) showError(video.error);
  if (video.task) setTimeout(async () => update(await json("GET", `/api/videos/${video.id}`)), 300);
  if (before?.task && video.task) return showTask();
  if (before?.task && video.tracks && !video.hasResult) {
    page.selected = video.tracks.find((track) => before.tracks?.every((old) => old.key !== track.key))?.key ?? page.selected;
  }
  const view = video.hasResult && before?.task && !video.isImage ? "video" : currentView() === "video" && !video.hasResult ? "result" : null;
  if (view) document.querySelector(`[name=view][value=${view}]`).checked = true;
  page.changes += 1;
  show();
  loadFrame();
}

async function act(kind, more = {}) {
  showError(null);
  const video = await json("POST", url("/actions"), { kind, time: page.time, track: page.selected ?? 0, ...more });
  page.tool = null;
  if (kind === "delete" || (kind === "merge" && !video.tracks.some((track) => track.key === page.selected))) page.selected = null;
  update(video);
}

function isHidden(track) {
  const { keep_people: kept = [], only_people: only = [] } = page.video.choices;
  return !track.number || (only.length ? only.includes(track.number) : !kept.includes(track.number));
}

function toggle(track) {
  const { keep_people: kept = [], only_people: only = [] } = page.video.choices;
  const numbers = page.video.tracks.map((each) => each.number).filter(Boolean);
  const flipped = (list) => (list.includes(track.number) ? list.filter((each) => each !== track.number) : [...list, track.number]);
  // With nobody hidden so far, those whom the networks are unsure of are left alone too.
  const isPicking = only.length || numbers.every((number) => kept.includes(number));
  const picked = isPicking ? flipped(only) : [];
  act("choose", { choices: { only_people: picked, keep_people: !isPicking ? flipped(kept) : picked.length ? [] : numbers } });
}

function select(key) {
  if (page.tool === "merge") return act("merge", { other: key });
  page.selected = key;
  show();
}

function setTool(tool) {
  page.tool = page.tool === tool ? null : tool;
  if (page.tool && currentView() === "video") setView("result");
  show();
  if (page.tool && tool !== "merge") $("viewport").scrollIntoView({ block: "nearest" });
}

function seek(time) {
  page.time = Math.max(0, Math.min(time, page.video.seconds));
  if (currentView() === "video") $("player").currentTime = page.time;
  show();
  loadFrame();
}

const currentDoubt = () => page.video.doubts?.find((doubt) => Math.abs(doubt.time - page.time) < 0.5 / page.video.rate);

function goToDoubt(step) {
  const doubts = page.video.doubts ?? [];
  const doubt = doubts.at((Math.max(doubts.indexOf(currentDoubt()), step > 0 ? -1 : 0) + step) % doubts.length);
  if (!doubt) return;
  page.selected = page.video.tracks.find((track) => track.number === doubt.number)?.key ?? null;
  seek(doubt.time);
}

// The frame

const currentView = () => document.querySelector("[name=view]:checked").value;

function setView(view) {
  document.querySelector(`[name=view][value=${view}]`).checked = true;
  seek(page.time);
}

let isLoading = false;
let loaded = "";

/** Loads the frame and its boxes, one request at a time, until they are those that are wanted. */
async function loadFrame() {
  const wanted = () => page.video && currentView() !== "video" && url(`/frame?time=${page.time}&view=${currentView()}&${page.changes}`);
  if (isLoading) return;
  isLoading = true;
  try {
    while (wanted() && wanted() !== loaded) {
      loaded = wanted();
      const boxes = page.video.tracks ? json("GET", url(`/boxes?time=${page.time}`)) : [];
      $("frame").src = loaded;
      await $("frame").decode().catch(() => request("GET", loaded));
      $("stage").style.setProperty("--aspect", $("frame").naturalWidth / $("frame").naturalHeight);
      page.boxes = await boxes;
      if (page.video) showBoxes();
    }
  } finally {
    isLoading = false;
  }
}

function pointOf(event) {
  const { left, top, width, height } = $("stage").getBoundingClientRect();
  return [(event.clientX - left) / width, (event.clientY - top) / height].map((share) => Math.max(0, Math.min(1, share)));
}

/** Shows a band while the pointer is dragged. boxOf: the band for a point. done: gets it, and whether it has moved. */
function drag(event, boxOf, done) {
  event.stopPropagation();
  const sorted = ([a, b, c, d]) => [Math.min(a, c), Math.min(b, d), Math.max(a, c), Math.max(b, d)];
  const move = (now) => (place($("band"), sorted(boxOf(pointOf(now)))).hidden = false);
  addEventListener("pointermove", move);
  addEventListener("pointerup", (now) => {
    removeEventListener("pointermove", move);
    $("band").hidden = true;
    done(sorted(boxOf(pointOf(now))), Math.hypot(now.clientX - event.clientX, now.clientY - event.clientY) > 5);
  }, { once: true });
}

function useTool(event) {
  if (!page.tool || page.tool === "merge") return;
  const start = pointOf(event);
  drag(event, (point) => [...start, ...point], (box, hasMoved) => {
    if (hasMoved) act(page.tool, { box });
    else if (page.tool === "person" || page.tool === "similar") act(page.tool, { box: [...start, ...start] });
  });
}

const resize = (box, hasMoved = true) => hasMoved && act("resize", { box });

function showBoxes() {
  const doubt = currentDoubt();
  const children = page.boxes.flatMap(({ key, box }) => {
    const track = trackOf(key);
    const button = element("button", { id: `box-${key}`, className: "box", label: `Select ${nameOf(track)}`, onclick: () => select(key) });
    if (track?.number) button.append(element("span", {}, track.number));
    if (key !== page.selected || !track) return [place(button, box)];
    button.classList.add("selected");
    button.onpointerdown = (event) => drag(event, (point) => box.map((side, n) => side + point[n % 2] - pointOf(event)[n % 2]), resize);
    const handles = [[0, 1], [2, 1], [0, 3], [2, 3]].map(([x, y]) => {
      const handle = element("div", { className: "handle", onpointerdown: (event) => drag(event, (point) => [box[2 - x], box[4 - y], ...point], resize) });
      Object.assign(handle.style, { left: `${100 * box[x]}%`, top: `${100 * box[y]}%` });
      return handle;
    });
    return [place(button, box), ...handles];
  });
  if (doubt) {
    const [left, top, width, height] = doubt.box;
    children.push(place(element("div", { className: "doubt" }), [left, top, left + width, top + height]));
  }
  fill($("boxes"), currentView() === "video" ? [] : children);
}

// Everything else

function showTask() {
  const { task } = page.video;
  $("task").hidden = !task;
  if (!task) return;
  $("task-name").textContent = task[2] ? `${task[0]}, ${Math.ceil(task[2])} s left` : task[0];
  $("progress").value = task[1];
}

function showTimeline() {
  const { tracks, doubts = [], seconds } = page.video;
  const percent = (time) => `${(100 * time) / (seconds || 1)}%`;
  const at = (className, start, end, properties) => {
    const made = element("div", { className, ...properties });
    Object.assign(made.style, { left: percent(start), width: end === null ? "" : percent(end - start) });
    return made;
  };
  Object.assign($("time"), { max: seconds, value: page.time });
  $("clock").value = clock(page.time);
  $("timeline").style.setProperty("--now", percent(page.time));
  $("moment-row").hidden = !doubts.length;
  fill($("moment-lane"), doubts.map((doubt) => at("mark", doubt.time, null, { title: doubt.message, onclick: () => seek(doubt.time) })));
  fill($("rows"), (tracks ?? []).map((track) => {
    const lane = element("div", { className: "lane" }, ...track.spans.map((span) => at(isHidden(track) ? "span" : "span visible", ...span)));
    lane.onclick = (event) => {
      const { left, width } = lane.getBoundingClientRect();
      if (page.tool !== "merge") seek((seconds * (event.clientX - left)) / width);
      select(track.key);
    };
    const button = element("button", { id: `row-${track.key}`, pressed: track.key === page.selected, onclick: () => select(track.key) }, nameOf(track));
    return element("div", { className: "row" }, button, lane);
  }));
}

function showPanel() {
  const { tracks, doubts = [], choices = {}, task, hasResult, hasAudio, isImage } = page.video;
  const hide = choices.hide ?? ["person"];
  const doubt = currentDoubt();
  for (const group of all("#panel fieldset")) group.disabled = !tracks || !!task;
  $("moment-text").textContent = doubt ? `${clock(doubt.time)}: ${doubt.message}.` : doubts.length ? `${doubts.length} left: somebody appears or vanishes.` : "None. Still, watch the result before you share it.";
  [$("next").hidden, $("dismiss").hidden, $("moments").hidden] = [!doubts.length, !doubt, !tracks];
  fill($("people"), (tracks ?? []).filter((track) => track.number).map((track) => {
    const picture = $(`person-${track.key}`)?.firstChild ?? element("img", { src: url(`/people/${track.number}`), alt: "", loading: "lazy" });
    const text = `${track.number}: ${isHidden(track) ? "hidden" : "visible"}`;
    return element("button", { id: `person-${track.key}`, pressed: isHidden(track), onclick: () => toggle(track) }, picture, text);
  }));
  $("parts").value = hide.filter((name) => name !== "plate" && name !== "text").join();
  $("filler").value = choices.filler ?? "stand_in";
  [$("plate").checked, $("text").checked, $("expressions").checked] = [hide.includes("plate"), hide.includes("text"), choices.expressions ?? true];
  $("held").checked = !choices.cover_held;
  [$("audio-choice").hidden, $("create").hidden, $("download").hidden, $("exports").hidden] = [!hasAudio, hasResult, !hasResult, !tracks];
  Object.assign($("create"), { disabled: !!task, textContent: isImage ? "Create image" : "Create video" });
  $("download").href = url("/files/result");
  for (const link of all("[data-file]")) link.href = url(`/files/${link.dataset.file}`);
}

function show() {
  const { video, tool } = page;
  const track = trackOf(page.selected);
  const isInside = track?.spans.some(([start, end]) => start <= page.time && page.time <= end);
  const isPlaying = currentView() === "video";
  [$("editor").hidden, $("history").hidden, $("title").textContent] = [false, !video.tracks, video.name];
  [$("video-view").hidden, $("frame").hidden, $("player").hidden] = [!video.hasResult || video.isImage, isPlaying, !isPlaying];
  const source = isPlaying ? url(`/files/result?${page.changes}`) : null;
  if (source && $("player").getAttribute("src") !== source) Object.assign($("player"), { src: source, currentTime: page.time });
  if (!source) $("player").pause();
  $("stage").classList.toggle("picking", !!tool && tool !== "merge");
  $("stage").style.setProperty("--zoom", page.zoom);
  const rivals = track?.rivals.length ? `May be mixed up with person ${track.rivals.join(", ")}, and is hidden if they are.` : "";
  $("hint").textContent = HINTS[tool] ?? (rivals || (video.tracks ? "Click somebody in the frame or on the timeline to edit their track." : "The frame shows the original until the people are found."));
  $("selection").hidden = page.selected === null || !!video.task;
  $("selected-name").textContent = nameOf(track);
  for (const button of all("[data-when]")) button.hidden = !track || (button.dataset.when === "inside") !== isInside;
  [$("merge").hidden, $("trust").hidden, $("undo").disabled] = [!track?.number, !track?.number, !video.edits];
  for (const button of all("[data-tool]")) button.setAttribute("aria-pressed", button.dataset.tool === tool);
  showTask();
  showTimeline();
  showPanel();
  showBoxes();
}

function zoom(factor) {
  page.zoom = Math.max(1, Math.min(8, page.zoom * factor));
  show();
}

function onKey(event) {
  if (!page.video || event.target.matches("select, video") || event.altKey) return;
  const step = event.shiftKey ? 1 : 1 / page.video.rate;
  const own = document.activeElement.matches(".box.selected") && page.boxes.find(({ key }) => key === page.selected);
  const nudge = (x, y) => () => resize(own.box.map((side, n) => side + 0.02 * [x, y][n % 2] * (!event.shiftKey || n > 1)));
  const keys = event.ctrlKey || event.metaKey ? { z: () => act(event.shiftKey ? "redo" : "undo") } : {
    n: () => goToDoubt(1), p: () => goToDoubt(-1), f: () => currentDoubt() && act("dismiss", { time: currentDoubt().time }),
    m: () => setTool("person"), a: () => setTool("area"), "+": () => zoom(1.5), "-": () => zoom(1 / 1.5),
    1: () => setView("original"), 2: () => setView("cover"), 3: () => setView("result"),
    delete: () => page.selected !== null && act("delete"),
    escape: () => { Object.assign(page, { tool: null, selected: null }); show(); },
    ...(page.tool && event.target === $("viewport") && { enter: () => act(page.tool, { box: [0.4, 0.3, 0.6, 0.7] }) }),
    ...(!event.target.matches("[type=radio]") && { arrowleft: () => seek(page.time - step), arrowright: () => seek(page.time + step) }),
    ...(own && { arrowleft: nudge(-1, 0), arrowright: nudge(1, 0), arrowup: nudge(0, -1), arrowdown: nudge(0, 1) }),
  };
  const handler = keys[event.key.toLowerCase()];
  if (handler) event.preventDefault();
  handler?.();
}

for (const button of all("[data-action]")) button.onclick = () => act(button.dataset.action);
for (const button of all("[data-tool]")) button.onclick = () => setTool(button.dataset.tool);
for (const radio of all("[name=view]")) radio.onchange = () => setView(radio.value);
for (const link of all("[data-file=slp]")) link.onclick = (event) => {
  event.preventDefault();
  request("GET", link.href).then(() => location.assign(link.href)); // it needs an optional package
};
$("look").onchange = (event) => {
  const hide = [...$("parts").value.split(","), ...["plate", "text"].filter((name) => $(name).checked)];
  if (event.target !== $("audio")) act("choose", { choices: { hide, filler: $("filler").value, expressions: $("expressions").checked, cover_held: !$("held").checked } });
  else act("choose"); // the result is out of date
};
$("all").onclick = () => act("choose", { choices: { keep_people: [], only_people: [] } });
$("none").onclick = () => act("choose", { choices: { keep_people: page.video.tracks.map((track) => track.number).filter(Boolean), only_people: [] } });
$("next").onclick = () => goToDoubt(1);
$("dismiss").onclick = () => act("dismiss", { time: currentDoubt().time });
$("create").onclick = async () => update(await json("POST", url("/result"), { audio: $("audio").checked }));
$("cancel").onclick = () => request("DELETE", url("/task"));
$("zoom-in").onclick = () => zoom(1.5);
$("zoom-out").onclick = () => zoom(1 / 1.5);
$("time").oninput = () => seek(Number($("time").value));
$("player").ontimeupdate = () => {
  if (!page.video || currentView() !== "video") return;
  page.time = $("player").currentTime;
  showTimeline();
};
$("stage").onpointerdown = useTool;
$("upload").onchange = () => upload([...$("upload").files]);
addEventListener("dragover", (event) => event.preventDefault());
addEventListener("drop", (event) => { event.preventDefault(); upload([...event.dataTransfer.files]); });
addEventListener("keydown", onKey);
addEventListener("hashchange", route);
route();
