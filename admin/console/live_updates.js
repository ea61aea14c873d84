// This script applies live updates to the page and shows times in the user's time zone.

const live = ['main', 'state', 'lost'].map(id => document.getElementById(id)) // parts with live updates
const [main, , lost] = live
const signedOut = document.getElementById('signed-out')
const signInAdvice = 'Your token is no longer valid. Reload the page to sign in again.'
let stream = null
let silence = 0 // timer that fires when heartbeats stop
let again = false // the replica may have been upgraded since the last heartbeat

// listen opens the update stream while the page is visible. Historical views have no stream.
function listen() {
  const wanted = !document.hidden && !document.body.dataset.at && signedOut.hidden
  if (stream && (!wanted || stream.readyState === EventSource.CLOSED)) {
    stream.close()
    stream = null
    again = true
  }
  if (!wanted) clearTimeout(silence)
  if (stream || !wanted) return
  stream = new EventSource(location.href)
  stream.addEventListener('error', async () => {
    again = true
    if (await isSignedOut()) showSignedOut()
  })
  stream.addEventListener('beat', beat)
  for (const part of live) stream.addEventListener(part.id, e => renew(part, JSON.parse(e.data)))
  if (lost.hidden) expect()
}

// isSignedOut reports whether the replica refuses the user's token. It asks the API, which does not make the
// browser prompt for another.
async function isSignedOut() {
  try {
    const response = await fetch('/api/v1/status', { signal: AbortSignal.timeout(3000) })
    return response.status === 401 && (await response.json()).code === 'unauthorized'
  } catch {
    return false
  }
}

// showSignedOut ends the updates, each attempt at which would make the browser prompt for a token.
function showSignedOut() {
  signedOut.hidden = false
  lost.hidden = true
  listen()
}

// expect shows the replica as unreachable if its heartbeats, one per second, stop.
function expect() {
  clearTimeout(silence)
  silence = setTimeout(() => { lost.hidden = false }, 1800)
}

function beat(e) {
  if (again && JSON.parse(e.data) !== document.body.dataset.build) location.reload() // this script is outdated
  again = false
  lost.hidden = true
  expect()
}

// renew replaces a part of the page with new HTML, which the server has already escaped.
function renew(part, html) {
  const next = part.cloneNode(false)
  next.innerHTML = html
  if (part === lost && part.querySelector('a') && !next.querySelector('a')) return // a restarted replica does not know its peers yet
  showTimes(next)
  const restoreFocus = rememberFocus()
  become(part, next)
  restoreFocus()
}

// rememberFocus returns a function that gives a lost focus back to the element that has it now. If an update has
// removed that element, the first of its kind in the same row or section gets the focus.
function rememberFocus() {
  const focused = document.activeElement
  const key = keyOf(focused.parentElement?.closest('[data-key], [id]') ?? main)
  return () => {
    if (document.activeElement !== document.body && document.activeElement.checkVisibility()) return
    const place = main.querySelector(`[data-key="${CSS.escape(key)}"]`) ?? document.getElementById(key) ?? main
    const target = focused.isConnected ? focused : place.querySelector(focused.localName)
    target?.focus({ preventScroll: true })
  }
}

// become updates an element in place to match another. Unchanged nodes are kept, which preserves
// the focus, the selection and open details elements.
function become(old, next) {
  if (old.isEqualNode(next)) return
  if (old.nodeType !== Node.ELEMENT_NODE || old.tagName !== next.tagName || keyOf(old) !== keyOf(next)) {
    old.replaceWith(next)
    return
  }
  if (old.matches('input:not([type=hidden]), select, textarea, dialog[open], [data-keep]')) return // do not disturb the user's input
  const own = name => name === 'open' && old.tagName === 'DETAILS' // controlled by the user
  for (const { name } of [...old.attributes]) if (!next.hasAttribute(name) && !own(name)) old.removeAttribute(name)
  for (const { name, value } of next.attributes) if (old.getAttribute(name) !== value && !own(name)) old.setAttribute(name, value)
  fill(old, [...next.childNodes])
}

// keyOf returns the key that identifies a row or section across updates.
function keyOf(node) { return node.dataset?.key || node.id }

// fill replaces the children of an element. Keyed children are reused even if their position
// changes.
function fill(parent, children) {
  const wanted = new Set(children.map(keyOf))
  const rows = new Map()
  for (const child of [...parent.children]) {
    const key = keyOf(child)
    if (key && wanted.has(key)) rows.set(key, child)
    else if (key) child.remove()
  }
  let at = parent.firstChild
  const pass = () => {
    const passed = at
    at = at.nextSibling
    return passed
  }
  for (const child of children) {
    const row = rows.get(keyOf(child))
    while (row && at && at !== row && !keyOf(at)) pass().remove()
    if (row) {
      if (row === at) pass()
      else parent.insertBefore(row, at)
      become(row, child)
    } else if (at && !keyOf(at)) become(pass(), child)
    else parent.insertBefore(child, at)
  }
  while (at) pass().remove()
}

const clock = new Intl.DateTimeFormat(undefined, { dateStyle: 'medium', timeStyle: 'long', hourCycle: 'h23' })
const today = new Intl.DateTimeFormat(undefined, { timeStyle: 'long', hourCycle: 'h23' })
const short = new Intl.DateTimeFormat(undefined, { weekday: 'short', hour: '2-digit', minute: '2-digit', hourCycle: 'h23' })
const minute = new Intl.DateTimeFormat(undefined, { hour: '2-digit', minute: '2-digit', hourCycle: 'h23' })
const zone = new Intl.DateTimeFormat('en', { timeZoneName: 'short' }).formatToParts(new Date()).find(p => p.type === 'timeZoneName').value

// showTimes formats the time elements under root in the user's time zone, or as an age.
function showTimes(root) {
  labelCells(root)
  for (const t of root.querySelectorAll('time')) {
    const at = new Date(t.dateTime)
    t.title = `${clock.format(at)}, ${t.dateTime}`
    const counts = t.classList.contains('ago') && !document.body.dataset.at // historical views show absolute times
    const shown = counts ? age((Date.now() - at) / 1000) : (at.toDateString() === new Date().toDateString() ? today : clock).format(at)
    if (t.textContent !== shown) t.textContent = shown
  }
  for (const t of root.querySelectorAll('[data-clock]')) t.textContent = short.format(t.dataset.clock * 1000)
  for (const t of root.querySelectorAll('[data-minute]')) t.textContent = minute.format(t.dataset.minute * 1000)
}

// age formats the two largest units, like the command line: 3m12s ago.
function age(seconds) {
  const s = Math.max(0, Math.floor(seconds))
  const [a, big, b, small] = s < 60 ? [s, 's'] : s < 3600 ? [s / 60, 'm', s % 60, 's'] : s < 86400 ? [s / 3600, 'h', s / 60 % 60, 'm'] : [s / 86400, 'd', s / 3600 % 24, 'h']
  return `${Math.floor(a)}${big}${b >= 1 ? Math.floor(b) + small : ''} ago`
}

setInterval(() => {
  listen()
  showTimes(main)
  showTimes(actDialog)
}, 1000)
document.addEventListener('visibilitychange', listen)
const menu = document.querySelector('.top nav') // scrolls horizontally on a phone
menu.scrollLeft = (menu.querySelector('[aria-current]')?.offsetLeft ?? 0) - menu.clientWidth / 2
showTimes(document)
listen()

// labelCells copies the column headers to the cells of tables that a narrow screen shows as cards.
function labelCells(root) {
  for (const table of root.querySelectorAll('table.cards')) {
    const labels = [...table.tHead.rows[0].cells].map(cell => cell.textContent)
    for (const cell of table.querySelectorAll('tbody td')) cell.dataset.label = labels[cell.cellIndex]
  }
}
