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
let focusOpener = () => {} // returns the focus to the button that has opened the dialog

// openDialog shows the page at the given URL in the dialog.
function openDialog(address) {
  if (!actDialog.open) focusOpener = rememberFocus()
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
  focusOpener()
}

// dismissDialog closes the dialog, unless the user wants to keep an edited value.
function dismissDialog() {
  const isEdited = actDialog.querySelector('form[data-edited], .earlier:not([hidden])')
  if (!isEdited || confirm('Discard your change?')) closeDialog()
}

// placeOf returns the function that opens the next page after a form is submitted: in the dialog if
// the form is inside it. Call it before submitting, because a live update can remove the form
// before the response arrives.
function placeOf(form) {
  if (form.closest('dialog')) return openDialog
  return address => {
    removeEventListener('beforeunload', keepTypedText)
    location.assign(address)
  }
}

// keepTypedText makes the browser ask before it leaves a page with a form that has not been submitted.
function keepTypedText(e) {
  if (document.querySelector(':is(main, dialog[open]) form[data-typed]')) e.preventDefault()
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
  actStream.addEventListener('error', async e => {
    const cause = await isSignedOut() ? signInAdvice : `${document.body.dataset.replica} is not responding.`
    if (e.target !== actStream || e.target.readyState === EventSource.OPEN) return
    if (actNew) actDialog.firstChild.replaceChildren() // the previous page
    silent.textContent = `${cause} Any drain or hold that you have already started stays in effect.`
    if (!actDialog.open) actDialog.showModal()
  })
}

// startPage fills in the values stored in this browser.
function startPage(page) {
  for (const name of page.querySelectorAll('input[name=by]')) name.value = remembered()
  const form = page.querySelector('form')
  if (form) showCommand(form)
  if (form?.querySelector('.plan')) showPlan(form)
}

// showPlan shows the applications that the replica finds for a drain, hold or release, and makes the form and its
// command name them as the replica does. An error is left for the submission to report.
async function showPlan(form) {
  const [method, path] = form.dataset.send.split(' ')
  const { context, alias } = form.elements
  const headers = { 'X-Quorate-Request': '1' }
  const body = JSON.stringify({ context: context.value, alias: alias.value })
  const response = await fetch(path + '?dry_run=true', { method, headers, body }).catch(() => null)
  if (!response?.ok) return
  const plan = await response.json()
  context.value = plan.context
  alias.value = plan.alias ?? alias.value
  form.querySelector('.plan').textContent = `This applies only to ${plan.applications.join(', ')}.`
  showCommand(form)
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

// whileBusy marks a form as busy until a request has completed, and returns its result.
async function whileBusy(form, request) {
  form.ariaBusy = 'true'
  try {
    return await request()
  } finally {
    form.ariaBusy = null
  }
}

// sendChange sends a change to the API. It returns the response as either { answer } or { error }.
function sendChange(form, request, body) {
  const [method, path] = request.split(' ')
  const name = form.elements.by?.value ?? ''
  const headers = { 'X-Quorate-Request': '1', 'X-Quorate-Console': encodeURIComponent(name) }
  form.querySelector('[role=alert]').textContent = ''
  remembered(name)
  return whileBusy(form, async () => {
    try {
      const response = await fetch(path, { method, headers, body })
      const answer = await response.json()
      return response.ok ? { answer } : { error: answer }
    } catch {
      const detail = `${document.body.dataset.replica} did not respond, so the change may or may not have been applied`
      return { error: { detail, hint: 'Check the current state before you retry.' } }
    }
  })
}

// showError shows an error of the API and marks the invalid field. The data-hint of that field
// replaces a hint that is meant for the command line.
function showError(form, error) {
  const field = form.elements[error.field] ?? form.elements.value
  const message = form.querySelector('[role=alert]')
  message.textContent = [error.detail, error.hint && (field?.dataset.hint ?? error.hint)].filter(Boolean).join('. ')
  field?.setAttribute('aria-invalid', 'true')
  field?.focus()
  message.scrollIntoView({ block: 'nearest' })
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

// filledFields returns the fields that match a selector and are neither empty nor unchecked.
function filledFields(form, selector) {
  return [...form.querySelectorAll(selector)].filter(field => field.type === 'checkbox' ? field.checked : field.value)
}

// fieldValue returns the value of a field: a string, a boolean, a number or a list.
function fieldValue(field) {
  if (field.dataset.body === 'boolean') return field.value === 'true'
  if (field.dataset.body === 'number') return Number(field.value)
  if (field.dataset.body === 'numbers') return field.value.split(/[\s,%]+/).filter(Boolean).map(word => isNaN(word) ? word : Number(word))
  if (field.dataset.body === 'list') return field.value.split(/[\s,]+/).filter(Boolean)
  return field.dataset.body === 'url' && /^[\w.-]+:\d+$/.test(field.value) ? 'http://' + field.value : field.value
}

// bodyValue is like fieldValue, but converts a duration such as 5m to the seconds that the API takes.
function bodyValue(field) {
  return field.dataset.body === 'minutes' ? parseInt(field.value) * 60 : fieldValue(field)
}

// showCommand updates the equivalent command with the user's input.
function showCommand(form) {
  const words = field => field.type === 'checkbox' ? [field.dataset.flag] : [field.dataset.flag, fieldValue(field) + (field.dataset.unit ?? '')]
  const flags = form.querySelector('.flags')
  if (flags) flags.textContent = shellArguments(filledFields(form, '[data-flag]').map(words))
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
    dismissDialog()
  }
})

document.addEventListener('input', e => {
  const form = e.target.form
  if (!form?.querySelector('.command')) return
  e.target.removeAttribute('aria-invalid')
  form.dataset.typed = ''
  if ('merge' in e.target.dataset) form.dataset.edited = ''
  for (const wrong of form.querySelectorAll('[role=alert]')) wrong.textContent = '' // the error referred to the old input
  showPurge(form, null)
  showCommand(form)
})

document.addEventListener('submit', async e => {
  const form = e.target
  if (!form.dataset.send) return
  e.preventDefault()
  if (form.ariaBusy) return
  const open = placeOf(form)
  showPurge(form, null)
  if (!await currentForm(form)) return
  const wish = filledFields(form, '[data-body]').map(field => [field.name, bodyValue(field)])
  const { answer, error } = await sendChange(form, form.dataset.send, JSON.stringify(Object.fromEntries(wish)))
  if (error) {
    showError(form, error)
    return
  }
  if (form.querySelector('.purged')) {
    showPurge(form, answer)
    return
  }
  const about = [...new FormData(form), ['done', '1']].filter(([name, value]) => value && !['by', 'page', 'reason'].includes(name))
  open('/act?' + new URLSearchParams(about))
})

// A browser ignores the refusal of a repeated cancel event, so Escape must not cause one.
document.addEventListener('keydown', e => {
  if (e.key !== 'Escape' || !actDialog.open) return
  e.preventDefault()
  dismissDialog()
})
actDialog.addEventListener('cancel', closeDialog)
document.addEventListener('visibilitychange', followDialog)
addEventListener('beforeunload', keepTypedText)

const actForm = document.getElementById('act-form') // the page can also be opened outside a dialog
if (actForm) startPage(actForm.parentElement)
