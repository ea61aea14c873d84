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

// different trims the text that two long values have in common.
function different(from, to) {
  const near = 40
  let begin = 0
  let end = 0
  while (begin < from.length && from[begin] === to[begin]) begin++
  while (end < Math.min(from.length, to.length) - begin && from.at(-1 - end) === to.at(-1 - end)) end++
  begin = Math.max(0, begin - near)
  end = Math.max(0, end - near)
  return [from, to].map(text => (begin ? '…' : '') + text.slice(begin, text.length - end) + (end ? '…' : ''))
}

function showDifference(place, answer) {
  const line = (...parts) => {
    const p = document.createElement('p')
    p.append(...parts)
    return p
  }
  const value = (tag, text) => {
    const e = document.createElement(tag)
    e.textContent = text
    return e
  }
  const changes = answer.changes.map(({ key, from, to }) => {
    const [was, is] = different(from, to)
    return line(value('code', key), ': ', value('del', was), ' changes to ', value('ins', is))
  })
  place.replaceChildren(...changes, ...answer.unmet.map(what => line(what)))
  if (!changes.length) place.replaceChildren(line('No change: the setting already has this value.'))
}

document.addEventListener('submit', async e => {
  const form = e.target
  if (!form.dataset.setting) return
  e.preventDefault()
  const body = sectionOf(form)
  const apply = form.seen === body
  const asked = new URLSearchParams({ dry_run: !apply, reason: form.elements.reason.value })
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
  form.querySelector('.does').textContent = 'Apply to all replicas'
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
