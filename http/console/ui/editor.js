// The config editor and the diff view.
import { createRef } from './vendor/preact.js'
import { html, Component, ErrorMessage } from './ui.js'
import { t } from './i18n.js'
import { timeout, UserError } from './api.js'
import { endingsName, hasMixedEndings, withVisibleEndings } from './line-endings.js'

export const formats = ['text', 'json', 'xml', 'yaml', 'html', 'properties', 'toml']

// formatOf returns a config's format. For a new config, it uses the extension of the data ID.
export function formatOf(config, name) {
  const extension = name.split('.').pop()
  return config?.type || { yml: 'yaml' }[extension] || (formats.includes(extension) ? extension : 'text')
}

export const loadCodeMirror = () => new Promise((resolve, reject) => {
  const fail = () => reject(new UserError(t('The editor could not be loaded. Reload the page.')))
  const timer = setTimeout(fail, timeout)
  import('./codemirror.js').then(resolve, fail).finally(() => clearTimeout(timer))
})

// View hosts the view that the function named by create returns, and passes it to ready.
class View extends Component {
  state = {}
  host = createRef()
  componentDidMount() {
    loadCodeMirror().then(
      codeMirror => {
        if (!this.host.current) return
        this.view = codeMirror[this.props.create](this.host.current.attachShadow({ mode: 'open' }), this.props)
        this.view.update(this.props)
        this.props.ready?.(this.view)
      },
      error => this.setState({ error }),
    )
  }
  componentDidUpdate() {
    this.view?.update(this.props)
  }
  componentWillUnmount() {
    this.view?.destroy()
  }
  render(props, { error }) {
    return error ? html`<${ErrorMessage} error=${error} />` : html`<div class=${props.class} ref=${this.host}></div>`
  }
}

// Editor takes {label, value, format, readOnly, error: {line, message}, change(text), undo(), ready(editor)}.
// undo is called if the user undoes more than the editor remembers.
export const Editor = props => html`<${View} class="editor" create="createEditor" ...${props} />`

// Diff shows the changes between two texts. labels names them.
export function Diff({ before = '', after = '', format, labels = [t('Before'), t('After')] }) {
  if (before === after) return html`<p>${t('The content is the same.')}</p>`
  const [from, to] = [before, after].map(endingsName)
  const converted = from && to && from !== to && html`<p class="note">${t('The line endings change from {from} to {to}.', { from, to })}</p>`
  const mixed = [before, after].some(hasMixedEndings)
  const onlyConverted = !mixed && before.replace(/\r\n?/g, '\n') === after.replace(/\r\n?/g, '\n')
  if (onlyConverted) return html`<p>${t('Only the line endings differ.')}</p>${converted}`
  const [a, b] = mixed ? [before, after].map(withVisibleEndings) : [before, after]
  return html`
    ${converted}
    <div class="diff">
      <span>${labels[0]}</span>
      <span>${labels[1]}</span>
      <${View} create="createDiff" before=${a} after=${b} format=${format} labels=${labels} />
    </div>
    ${mixed && html`<small>${t('The line endings are mixed. Those other than LF are marked.')}</small>`}
  `
}
