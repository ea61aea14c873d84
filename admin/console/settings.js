
// This script changes the shared settings in two steps: a form first previews the difference and
// then applies it. The form either edits one setting, or reverts to the index in data-revert.

// sectionOf formats a setting and its value as a configuration section. A list starts after one line
// for each part of the setting's name.
function sectionOf(form) {
  const names = form.dataset.setting.split('.')
  const { value } = form.elements.value
  if ('list' in form.dataset) {
    const items = value.trim() ? '\n' + withoutHeadings(value, names).replace(/^/gm, '  '.repeat(names.length)) : ' []'
    return names.map((name, i) => '  '.repeat(i) + name + ':').join('\n') + items + '\n'
  }
  const isWordList = 'words' in form.dataset && value.trim() !== 'auto'
  const parsed = isWordList ? value.split(/[\s,"'[\]]+/).filter(Boolean) : value
  return JSON.stringify(names.reduceRight((inner, name) => ({ [name]: inner }), parsed))
}

// withoutHeadings blanks the lines such as "shared:" and "rules:" with which the manual's examples of a list start.
function withoutHeadings(value, names) {
  const heading = new RegExp(`^ *(${names.join('|')}): *(#.*)?$`, 'gm')
  return value.replace(/^[^]*?(?=^ *-)/m, start => start.replace(heading, ''))
}

// withEditorLines converts the API's line numbers, which count the lines of the section, to those of
// the editor.
function withEditorLines(form, text) {
  if (!('list' in form.dataset)) return text.replace(/^body:\d+: /gm, '')
  const above = form.dataset.setting.split('.').length
  const count = form.elements.value.value.trimEnd().split('\n').length
  const convert = line => Math.min(count, Math.max(1, line - above))
  return text.replace(/^body:(\d+):/gm, (_, line) => `Line ${convert(line)}:`)
    .replace(/(?<=first defined on line )\d+/g, convert)
    .replace(/\nbody: \d+ errors$/, '')
}

// showSettingError shows an error of the API, and selects the line that it names first.
function showSettingError(form, error) {
  const detail = withEditorLines(form, (error.line ? `body:${error.line}: ` : '') + error.detail)
  showError(form, { ...error, detail })
  const [, line] = /^Line (\d+):/.exec(detail) ?? []
  if (!line) return
  const editor = form.elements.value
  const lines = editor.value.split('\n')
  const end = lines.slice(0, line).join('\n').length
  editor.setSelectionRange(end - lines[line - 1].length, end)
}

function paragraph(text, className = '') {
  return Object.assign(document.createElement('p'), { textContent: text, className })
}

// describePreview returns the elements that show a dry run: the worst consequences first, and the diff last.
function describePreview(form, answer) {
  const outages = (answer.impact ?? []).map(name => `${name} becomes unavailable: no worker accepts its new sessions after this change`)
  const warnings = (answer.warnings ?? []).map(text => withEditorLines(form, text))
  const notes = [
    ...outages.map(text => paragraph(text, 'problem error')),
    ...[...answer.unmet, ...answer.doubts, ...warnings].map(text => paragraph(text, 'problem')),
  ]
  if (!answer.changes.length) return [...notes, paragraph('No change: the setting already has this value.')]
  const diff = document.createElement('pre')
  diff.className = 'diff'
  for (const text of answer.diff.split('\n').slice(2, -1)) {
    diff.appendChild(document.createElement({ '-': 'del', '+': 'ins' }[text[0]] ?? 'span')).textContent = text + '\n'
  }
  return [...notes, diff]
}

// sendSettings sends the form's change with the given parameters, and returns the result of sendChange.
function sendSettings(form, parameters) {
  const query = new URLSearchParams({ ...parameters, reason: form.elements.reason.value })
  if ('secrets' in form.dataset) query.set('keep_secrets', true)
  if (form.dataset.revert) query.set('revert_to', form.dataset.revert)
  return sendChange(form, `POST /api/v1/settings?${query}`, form.dataset.revert ? null : sectionOf(form))
}

function discardPreview(form) {
  form.preview = null
  form.querySelector('.difference').replaceChildren()
  form.querySelector('.does').textContent = 'Preview change'
}

// previewSettings shows the effect of the change, below the given notes.
async function previewSettings(form, ...notes) {
  const current = await currentForm(form)
  if (!current) return
  const typed = form.elements.value?.value
  const { answer, error } = await sendSettings(form, { dry_run: true, if_index: current.dataset.index })
  if (form.elements.value?.value !== typed) return
  if (error?.code === 'settings_changed') {
    showError(form, { detail: 'Another change of the settings was just applied', hint: 'Preview yours again.' })
    return
  }
  if (error) {
    showSettingError(form, error)
    return
  }
  if (answer.changes.length) {
    form.preview = answer
    form.querySelector('.does').textContent = answer.needs_force ? 'Force on all replicas' : 'Apply to all replicas'
  }
  const place = form.querySelector('.difference')
  place.replaceChildren(...notes, ...describePreview(form, answer))
  reveal(place)
}

// applySettings applies the change, unless any setting has changed since the preview.
async function applySettings(form) {
  const open = placeOf(form)
  const { base_index: base, needs_force: force = false } = form.preview
  const { answer, error } = await sendSettings(form, { if_index: base, force })
  discardPreview(form)
  if (error?.code === 'settings_changed') {
    await previewSettings(form, paragraph('Not applied, because other settings have changed since the preview. Check this new one.', 'problem'))
  } else if (error) {
    showSettingError(form, error)
  } else {
    open(`${form.dataset.done}&done=${answer.index}`)
  }
}

document.addEventListener('submit', e => {
  const form = e.target
  if (!form.matches('.setting')) return
  e.preventDefault()
  if (form.ariaBusy) return
  if (form.preview) applySettings(form)
  else previewSettings(form)
})

document.addEventListener('input', e => {
  const { form } = e.target
  if (!form?.dataset.setting) return
  if (e.target.name === 'value') discardPreview(form)
  if ('secrets' in form.dataset) return // the command would need the secrets
  const reason = form.elements.reason.value
  form.querySelector('.command code').textContent = `printf %s ${shellWord(sectionOf(form))} | quorate config apply /dev/stdin` + (reason && ` --reason ${shellWord(reason)}`)
})
