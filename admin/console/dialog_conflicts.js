
// This script keeps a dialog from acting on a state that its user has not seen. Live updates leave
// the form alone, and its data-seen attribute identifies the state for which it was rendered. The
// form's action is the URL that renders it again.

// currentForm returns the form as the replica would render it now. If that is for another state, it
// reports the conflict and returns null. It also returns null if the replica does not respond.
async function currentForm(form) {
  const page = await whileBusy(form, () => fetchPage(form.getAttribute('action')))
  if (page instanceof Error) {
    const hint = await isSignedOut() ? signInAdvice : 'Try again, or use another replica.'
    showError(form, { detail: `Nothing was changed, because ${document.body.dataset.replica} could not show the current state: ${page.message}`, hint })
    return null
  }
  const current = page.getElementById('act-form')
  if (current && current.dataset.seen === form.dataset.seen) return current
  showConflict(form, current, page.getElementById('conflict').content)
  return null
}

// fetchPage returns a page of the console, or an Error.
async function fetchPage(address) {
  try {
    const response = await fetch(address, { headers: { Accept: 'text/html' } })
    if (!response.ok) return new Error(response.statusText)
    return new DOMParser().parseFromString(await response.text(), 'text/html')
  } catch {
    return new Error('it did not respond')
  }
}

// showConflict shows the server's explanation, whose button switches to the current form.
function showConflict(form, current, explanation) {
  const place = form.querySelector('.conflict')
  form.querySelector('[role=alert]').textContent = ''
  place.replaceChildren(explanation)
  showTimes(place)
  place.querySelector('button')?.addEventListener('click', () => switchForm(form, current))
  reveal(place)
}

// switchForm replaces a form with its current version, and keeps what the user has typed. Text for
// a field with data-merge was based on the old state, so it is shown beside the field instead.
function switchForm(form, current) {
  form.replaceWith(current)
  if ('typed' in form.dataset) current.dataset.typed = ''
  for (const typed of form.querySelectorAll('input:not([type=hidden]), select, textarea')) {
    if (!('merge' in typed.dataset)) {
      if (current.elements[typed.name]) Object.assign(current.elements[typed.name], { value: typed.value, checked: typed.checked })
      continue
    }
    const earlier = current.querySelector('.earlier')
    earlier.querySelector('pre').textContent = typed.value
    earlier.hidden = false
  }
  showCommand(current)
  if (current.querySelector('.plan')) showPlan(current)
  current.querySelector('[autofocus]')?.focus()
}

// reveal scrolls to a message and gives it the focus, so that a second Enter does not confirm it unread.
function reveal(message) {
  message.focus({ preventScroll: true })
  message.scrollIntoView({ block: 'start' })
}
