// This script changes a shared setting in two steps: the form first previews the difference and
// then applies it.

// sectionOf formats a setting and its value as a configuration section.
function sectionOf(form) {
  const names = form.dataset.setting.split('.')
  const { value } = form.elements.value
  if (!('list' in form.dataset)) return JSON.stringify(names.reduceRight((inner, name) => ({ [name]: inner }), value))
  const items = value.trim() ? '\n' + value.replace(/^/gm, '  '.repeat(names.length)) : ' []'
  return names.map((name, i) => '  '.repeat(i) + name + ':').join('\n') + items + '\n'
}

function showDifference(place, answer) {
  const line = (...parts) => {
    const p = document.createElement('p')
    p.append(...parts)
    return p
  }
  const diff = document.createElement('pre')
  diff.className = 'diff'
  for (const text of answer.diff.split('\n').slice(2, -1)) {
    diff.appendChild(document.createElement({ '-': 'del', '+': 'ins' }[text[0]] ?? 'span')).textContent = text + '\n'
  }
  const lost = (answer.impact ?? []).map(name => `${name} becomes unavailable: no worker accepts its new sessions after this change`)
  place.replaceChildren(diff, ...[...answer.unmet, ...answer.doubts, ...lost].map(what => line(what)))
  if (!answer.changes.length) place.replaceChildren(line('No change: the setting already has this value.'))
}

document.addEventListener('submit', async e => {
  const form = e.target
  if (!form.dataset.setting) return
  e.preventDefault()
  const body = sectionOf(form)
  const apply = form.seen === body
  const asked = new URLSearchParams({ dry_run: !apply, reason: form.elements.reason.value })
  if (apply) asked.set('if_index', form.baseIndex)
  if (apply && form.needsForce) asked.set('force', true)
  form.seen = null // after an error, the change needs another preview
  form.querySelector('.does').textContent = 'Preview change'
  const open = placeOf(form)
  const answer = await sendChange(form, `POST /api/v1/settings?${asked}`, body)
  if (!answer) return
  if (apply) {
    open('/settings/change?' + new URLSearchParams({ key: form.dataset.setting, done: answer.index }))
    return
  }
  showDifference(form.querySelector('.difference'), answer)
  if (!answer.changes.length) return
  form.seen = body
  form.baseIndex = answer.base_index
  form.needsForce = answer.needs_force
  form.querySelector('.does').textContent = form.needsForce ? 'Force on all replicas' : 'Apply to all replicas'
})

document.addEventListener('input', e => {
  const { form } = e.target
  if (!form?.dataset.setting) return
  const reason = form.elements.reason.value
  form.querySelector('.command code').textContent = `printf %s ${shellWord(sectionOf(form))} | quorate config apply /dev/stdin` + (reason && ` --reason ${shellWord(reason)}`)
  if (e.target.name !== 'value') return
  form.seen = null // the preview is outdated
  form.querySelector('.difference').replaceChildren()
  form.querySelector('.does').textContent = 'Preview change'
})
