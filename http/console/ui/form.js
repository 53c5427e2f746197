// Forms, dialogs and action buttons.
import { createRef } from './vendor/preact.js'
import { refresh } from './router.js'
import { html, render, Component, ErrorMessage } from './ui.js'
import { t } from './i18n.js'
import { reported } from './api.js'
import { NamespaceLine } from './namespace.js'

// Form renders fields and calls run with their values on submit. A field is {name, label, value, type,
// hint, options, optional, verbatim, when}; when(values) decides whether the field is visible. A line of
// text is trimmed unless it is verbatim. summary(values) follows the fields, and action can be a function
// of the values too.
export class Form extends Component {
  state = {}
  valuesOf(form) {
    const values = Object.fromEntries(new FormData(form))
    for (const { name, type = 'text', options, verbatim } of this.props.fields ?? []) {
      if (type === 'text' && !options && !verbatim && name in values) values[name] = values[name].trim()
    }
    return values
  }
  submit = async event => {
    event.preventDefault()
    const values = this.valuesOf(event.target)
    this.setState({ busy: true, error: null })
    try {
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
      <div class="actions">${action && html`<button class=${danger ? 'danger' : 'primary'} disabled=${busy}>${action}</button>`}
        ${cancel && html`<button type="button" autofocus=${danger} onClick=${cancel}>${action ? t('Cancel') : t('Close')}</button>`}</div>
    </form>`
  }
}

function field({ name, value, type = 'text', options, optional, ...more }) {
  delete more.label
  delete more.hint
  delete more.verbatim
  delete more.when
  if (options) return html`<select name=${name}>${options.map(o => html`<option value=${o.value} selected=${o.value === value}>${o.label}</option>`)}</select>`
  if (type === 'long') return html`<textarea name=${name} rows="8" spellcheck="false" required=${!optional}>${value}</textarea>`
  return html`<input name=${name} type=${type} defaultValue=${value ?? ''} required=${!optional} ...${more} />`
}

class Dialog extends Component {
  self = createRef()
  componentDidMount() {
    this.self.current.showModal()
    addEventListener('hashchange', this.close)
  }
  componentWillUnmount() { removeEventListener('hashchange', this.close) }
  close = () => this.self.current?.close()
  run = async values => {
    await this.props.run(values)
    this.close()
    refresh()
  }
  render({ title, ns, text, body, wide, closed, ...form }) {
    return html`<dialog ref=${this.self} class=${wide ? 'wide' : ''} onClose=${closed} aria-labelledby="dialog-title"><h2 id="dialog-title">${title}</h2>
      ${ns !== undefined && html`<${NamespaceLine} id=${ns} />`}${text && html`<p>${text}</p>`}${body}
      <${Form} ...${form} run=${this.run} cancel=${this.close} /></dialog>`
  }
}

// openDialog opens a modal form: {title, ns, text, body, fields, summary, action, danger, wide, run}.
// ns is the namespace that it changes, if any. Without an action it only shows its body.
export function openDialog(spec) {
  const container = document.body.appendChild(document.createElement('div'))
  render(html`<${Dialog} ...${spec} closed=${() => { render(null, container); container.remove() }} />`, container)
}

export function closeDialogs() {
  for (const dialog of document.querySelectorAll('dialog')) dialog.close()
}

// ActionButton runs an action on click, without a form, and shows the error if it fails.
export class ActionButton extends Component {
  state = {}
  run = async () => {
    this.setState({ busy: true, error: null })
    try {
      await this.props.run()
      refresh()
      this.setState({ busy: false })
    } catch (error) {
      this.setState({ busy: false, error: reported(error) })
    }
  }
  render({ children, run, disabled, ...more }, { busy, error }) {
    return html`<button ...${more} onClick=${this.run} aria-busy=${Boolean(busy)} disabled=${busy || disabled}>${children}</button>${error && html`<${ErrorMessage} error=${error} />`}`
  }
}
