// The config editor and the diff view.
import { createRef } from './vendor/preact.js'
import { html, Component, ErrorMessage } from './ui.js'
import { t } from './i18n.js'
import { UserError } from './api.js'

export const formats = ['text', 'json', 'xml', 'yaml', 'html', 'properties', 'toml']

// formatOf returns a config's format. For a new config, it uses the extension of the data ID.
export function formatOf(config, name) {
  const extension = name.split('.').pop()
  return config?.type || { yml: 'yaml' }[extension] || (formats.includes(extension) ? extension : 'text')
}

export const loadCodeMirror = () =>
  import('./codemirror.js').catch(() => {
    throw new UserError(t('The editor could not be loaded. Reload the page.'))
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

// Editor takes {label, value, format, readOnly, error: {line, message}, change(text), ready(editor)}.
export const Editor = props => html`<${View} class="editor" create="createEditor" ...${props} />`

// Diff shows the changes between two texts. labels names them.
export function Diff({ before = '', after = '', format, labels = [t('Before'), t('After')] }) {
  if (before === after) return html`<p>${t('The content is the same.')}</p>`
  if (before.replaceAll('\r\n', '\n') === after.replaceAll('\r\n', '\n')) {
    return html`<p>${t('Only the line endings differ.')}</p>`
  }
  return html`
    <div class="diff">
      <span>${labels[0]}</span>
      <span>${labels[1]}</span>
      <${View} create="createDiff" before=${before} after=${after} format=${format} labels=${labels} />
    </div>
  `
}
