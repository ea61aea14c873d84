// This script opens a dialog for each action button. The dialog shows a server-rendered page with
// live updates. Its form is submitted to the API, so the action continues after the dialog is
// closed.

const actDialog = document.createElement('dialog')
actDialog.setAttribute('aria-labelledby', 'act-title')
actDialog.setAttribute('aria-label', 'Change') // until the page has loaded
actDialog.innerHTML = '<div></div><p class="problem error" role="alert"></p><button type="button" class="close" aria-label="Close">×</button>'
document.body.append(actDialog)
let actAddress = '' // URL of the dialog's page; empty while it is closed
let actNew = false // the page has not loaded yet
let actStream = null

// openDialog shows the page at the given URL in the dialog.
function openDialog(address) {
  actAddress = address
  actNew = true
  followDialog()
}

// closeDialog ends the updates at once. The close event comes only with the next frame, by which time
// an update could have reopened the dialog, or the user could have opened another.
function closeDialog() {
  actDialog.close()
  actAddress = ''
  followDialog()
}

// placeOf returns the function that opens the next page after a form is submitted: in the dialog if
// the form is inside it. Call it before submitting, because a live update can remove the form
// before the response arrives.
function placeOf(form) {
  return form.closest('dialog') ? openDialog : address => location.assign(address)
}

// followDialog keeps the dialog up to date while it is visible.
function followDialog() {
  actStream?.close()
  actStream = null
  if (!actAddress || document.hidden) return
  const silent = actDialog.querySelector(':scope > [role=alert]')
  actStream = new EventSource(actAddress)
  actStream.addEventListener('main', e => {
    const next = document.createElement('div')
    next.innerHTML = JSON.parse(e.data) // already escaped by the server
    showTimes(next)
    if (actNew) actDialog.firstChild.replaceWith(next)
    else become(actDialog.firstChild, next)
    if (!actDialog.open) actDialog.showModal()
    if (actNew) {
      startPage(next)
      const first = next.querySelector('[autofocus]') ?? next.querySelector('h1')
      first?.focus()
    }
    actNew = false
  })
  actStream.addEventListener('open', () => { silent.textContent = '' })
  actStream.addEventListener('error', () => {
    silent.textContent = `${document.body.dataset.replica} is not responding. Any drain or hold that you have already started stays in effect.`
    if (!actDialog.open) actDialog.showModal()
  })
}

// startPage fills in the values stored in this browser.
function startPage(page) {
  for (const name of page.querySelectorAll('input[name=by]')) name.value = remembered()
  const form = page.querySelector('form')
  if (form) showCommand(form)
}

// remembered stores or returns the name that the user entered. Browser storage can be unavailable.
function remembered(name) {
  try {
    if (name) localStorage.setItem('name', name)
    return localStorage.getItem('name') ?? ''
  } catch {
    return ''
  }
}

// sendChange sends a change to the API and returns the response. An error is shown next to the
// invalid field.
async function sendChange(form, request, body) {
  if (form.ariaBusy) return null
  const [method, path] = request.split(' ')
  const name = form.elements.by?.value ?? ''
  const wrong = form.querySelector('[role=alert]')
  let answer = {}
  wrong.textContent = ''
  form.ariaBusy = 'true'
  remembered(name)
  try {
    const headers = { 'X-Quorate-Request': '1', 'X-Quorate-Console': encodeURIComponent(name) }
    const response = await fetch(path, { method, headers, body })
    answer = await response.json()
    if (response.ok) return answer
  } catch {
    answer.detail = `${document.body.dataset.replica} did not respond, so the change may or may not have been applied. Check the current state before you retry.`
  } finally {
    form.ariaBusy = null
  }
  const field = form.elements[answer.field] ?? form.elements.value
  wrong.textContent = [answer.detail, answer.hint].filter(Boolean).join('. ')
  field?.setAttribute('aria-invalid', 'true')
  field?.focus()
  return null
}

// shellWord quotes an argument so that a shell passes it on unchanged. Together with shellArguments
// it is the browser's counterpart of textfmt.CommandLine.
function shellWord(text) {
  return /^[\w@%+:,./-][\w@%+=:,./-]*$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`
}

// shellArguments quotes a list of [flag, value] pairs, in which an operand has an empty flag. If an operand starts with a
// hyphen, the operands go last, after "--".
function shellArguments(pairs) {
  const operands = pairs.filter(([flag]) => !flag).map(([, value]) => value)
  const flags = pairs.filter(([flag]) => flag).flat()
  const words = operands.some(value => value.startsWith('-')) ? [...flags, '--', ...operands] : [...operands, ...flags]
  return words.map(word => ' ' + shellWord(word)).join('')
}

// fieldValue returns the value of a field for the API: a string, a boolean, a number or a list.
function fieldValue(field) {
  if (field.dataset.body === 'boolean') return field.value === 'true'
  if (field.dataset.body === 'number') return Number(field.value)
  if (field.dataset.body === 'numbers') return field.value.split(/[\s,]+/).filter(Boolean).map(Number)
  if (field.dataset.body === 'list') return field.value.split(/[\s,]+/).filter(Boolean)
  return field.dataset.body === 'url' && /^[\w.-]+:\d+$/.test(field.value) ? 'http://' + field.value : field.value
}

// showCommand updates the equivalent command with the user's input.
function showCommand(form) {
  const typed = [...form.querySelectorAll('[data-flag]')].filter(field => field.value)
  const flags = form.querySelector('.flags')
  if (flags) flags.textContent = shellArguments(typed.map(field => [field.dataset.flag, fieldValue(field) + (field.dataset.unit ?? '')]))
}

document.addEventListener('click', e => {
  const link = e.target.closest('a[data-dialog]')
  const button = e.target.closest('button')
  if (link && !e.ctrlKey && !e.metaKey && !e.shiftKey) {
    e.preventDefault()
    openDialog(link.href)
  } else if (button?.dataset.act) {
    const { act, worker, context, alias, balancer, replica, address } = button.dataset
    const about = Object.entries({ do: act, worker, context, alias, balancer, replica, address }).filter(([, value]) => value)
    openDialog('/act?' + new URLSearchParams(about))
  } else if (button && 'copy' in button.dataset) {
    const code = button.parentElement.querySelector('code')
    getSelection().selectAllChildren(code) // fallback: the clipboard API requires HTTPS
    navigator.clipboard?.writeText(code.textContent).then(() => { button.textContent = 'Copied' }, () => {})
  } else if (button?.matches('dialog > .close')) {
    closeDialog()
  }
})

document.addEventListener('input', e => {
  const form = e.target.form
  if (!form?.querySelector('.command')) return
  e.target.removeAttribute('aria-invalid')
  for (const wrong of form.querySelectorAll('[role=alert]')) wrong.textContent = '' // the error referred to the old input
  showCommand(form)
})

document.addEventListener('submit', async e => {
  const form = e.target
  if (!form.dataset.send) return
  e.preventDefault()
  const wish = [...form.querySelectorAll('[data-body]')].filter(field => field.value).map(field => [field.name, fieldValue(field)])
  const open = placeOf(form)
  if (!await sendChange(form, form.dataset.send, JSON.stringify(Object.fromEntries(wish)))) return
  const about = [...new FormData(form), ['done', '1']].filter(([name, value]) => value && !['by', 'page', 'reason'].includes(name))
  open('/act?' + new URLSearchParams(about))
})

actDialog.addEventListener('cancel', closeDialog)
document.addEventListener('visibilitychange', followDialog)

const actForm = document.getElementById('act-form') // the page can also be opened outside a dialog
if (actForm) startPage(actForm.parentElement)
