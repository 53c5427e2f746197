// Forms, dialogs and action buttons.
import { createRef } from './vendor/preact.js'
import { refresh } from './router.js'
import { html, render, Component, ErrorMessage } from './ui.js'
import { t } from './i18n.js'
import { doubt, reported, UserError } from './api.js'
import { perform, cancelActions } from './actions.js'
import { NamespaceLine } from './namespace.js'

// Form renders fields and calls run with their values on submit. A field is {name, label, value, type,
// hint, options, suggestions, optional, verbatim, when}; when(values) decides whether the field is visible. A line of
// text is trimmed unless it is verbatim, and offers its suggestions. summary(values) follows the fields, and
// action can be a function of the values too.
export class Form extends Component {
  state = {}
  valuesOf(form) {
    const values = Object.fromEntries(new FormData(form))
    for (const { name, type = 'text', options, verbatim } of this.props.fields ?? []) {
      if (type === 'text' && !options && !verbatim && name in values) values[name] = values[name].trim()
      if (type === 'number' && values[name]) values[name] = String(Number(values[name])) // browsers accept 1e3 and 5.0 as integers
    }
    return values
  }
  submit = async event => {
    event.preventDefault()
    if (this.state.busy) return
    const values = this.valuesOf(event.target)
    this.setState({ busy: true, error: null })
    try {
      const blank = this.props.fields?.find(f => !f.optional && !f.options && values[f.name] === '') // the browser accepts spaces
      if (blank) throw new UserError(t('{field} must not be blank.', { field: blank.label }))
      await this.props.run(values)
    } catch (error) {
      this.setState({ busy: false, error: reported(error) })
    }
  }
  trackValues = event => this.setState({ values: this.valuesOf(event.currentTarget) })
  render({ fields = [], summary, action, danger, cancel }, { busy, error, values }) {
    values ??= Object.fromEntries(fields.map(f => [f.name, f.value]))
    if (typeof action === 'function') action = action(values)
    return html`<form onSubmit=${this.submit} onInput=${this.trackValues} onChange=${this.trackValues}>
      ${fields.filter(f => !f.when || f.when(values)).map(f => html`<label key=${f.name}>${f.label}${field(f)}${f.hint && html`<small>${f.hint}</small>`}</label>`)}
      ${summary?.(values)}${error && html`<${ErrorMessage} error=${error} />`}
      <div class="actions">${action && html`<button class=${danger ? 'danger' : 'primary'} aria-disabled=${Boolean(busy)}>${action}</button>`}
        ${cancel && html`<button type="button" autofocus=${danger} onClick=${cancel}>${action ? t('Cancel') : t('Close')}</button>`}</div>
    </form>`
  }
}

function field({ name, value, type = 'text', options, suggestions, optional, ...more }) {
  delete more.label
  delete more.hint
  delete more.verbatim
  delete more.when
  if (options) return html`<select name=${name} ...${more}>${options.map(o => html`<option value=${o.value} selected=${o.value === value}>${o.label}</option>`)}</select>`
  if (type === 'long') return html`<textarea name=${name} rows="8" spellcheck="false" required=${!optional}>${value}</textarea>`
  const list = suggestions && `${name}-suggestions`
  return html`<input name=${name} type=${type} defaultValue=${value ?? ''} required=${!optional} list=${list} ...${more} />
    ${list && html`<datalist id=${list}>${suggestions.map(text => html`<option value=${text} />`)}</datalist>`}`
}

// cancelRunning ends what the user has started. A write that was sent cannot be recalled, so the user is told of it.
export function cancelRunning() {
  if (!cancelActions()) return
  openDialog({
    title: t('Canceled too late'),
    text: t('A change had already been sent. It may have been executed, in whole or in part. Check the result.'),
  })
}

class Dialog extends Component {
  self = createRef()
  componentDidMount() {
    this.self.current.showModal()
    addEventListener('hashchange', this.close)
  }
  componentWillUnmount() { removeEventListener('hashchange', this.close) }
  // The event close comes too late to cancel: a response can arrive before it.
  cancel = () => this.running && cancelRunning()
  close = () => {
    this.cancel()
    this.self.current?.close()
  }
  run = async values => {
    this.running = true
    await perform(() => this.props.run(values)).finally(() => { this.running = false })
    this.close()
    refresh()
  }
  render({ title, ns, text, body, wide, closed, ...form }) {
    return html`<dialog ref=${this.self} class=${wide ? 'wide' : ''} onCancel=${e => e.target === this.self.current && this.close()} onClose=${closed} aria-labelledby="dialog-title">
      <h2 id="dialog-title">${title}</h2>
      ${ns !== undefined && html`<${NamespaceLine} id=${ns} />`}${text && html`<p>${text}</p>`}${body}
      <${Form} ...${form} run=${this.run} cancel=${this.close} /></dialog>`
  }
}

let opener // of the first dialog. The browser cannot return the focus to it from a dialog that another has opened.

// openDialog opens a modal form: {title, ns, text, body, fields, summary, action, danger, wide, run}.
// ns is the namespace that it changes, if any. Without an action it only shows its body.
export function openDialog(spec) {
  if (!document.querySelector('dialog')) opener = document.activeElement
  const container = document.body.appendChild(document.createElement('div'))
  const closed = () => {
    render(null, container)
    container.remove()
    if (document.activeElement === document.body) opener?.focus({ preventScroll: true })
  }
  render(html`<${Dialog} ...${spec} closed=${closed} />`, container)
}

export function closeDialogs() {
  for (const dialog of document.querySelectorAll('dialog')) dialog.dispatchEvent(new Event('cancel'))
}

// ActionButton runs an action on click, without a form, and shows the error if it fails. While it is busy it
// ignores clicks, but it is not disabled: it would lose the focus.
export class ActionButton extends Component {
  state = {}
  componentDidMount() { addEventListener('recovered', this.forgetSilence) }
  componentWillUnmount() { removeEventListener('recovered', this.forgetSilence) }
  forgetSilence = () => {
    const { error } = this.state
    if (error?.noResponse) this.setState({ error: error.inDoubt && new UserError(doubt()) })
  }
  run = async () => {
    if (this.state.busy) return
    this.setState({ busy: true, error: null })
    try {
      if (!await perform(this.props.run)) throw new UserError(t('This was canceled.'))
      refresh()
      this.setState({ busy: false })
    } catch (error) {
      this.setState({ busy: false, error: reported(error) })
    }
  }
  render({ children, run, ...more }, { busy = false, error }) {
    return html`<button ...${more} onClick=${this.run} aria-busy=${busy} aria-disabled=${busy}>${children}</button>${error && html`<${ErrorMessage} error=${error} />`}`
  }
}
