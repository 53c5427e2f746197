// The config editor, with syntax highlighting.
import { html } from './ui.js'

export const formats = ['text', 'json', 'xml', 'yaml', 'html', 'properties', 'toml']

// formatOf returns a config's format. For a new config, it uses the extension of the data ID.
export function formatOf(config, name) {
  const extension = name.split('.').pop()
  return config?.type || { yml: 'yaml' }[extension] || (formats.includes(extension) ? extension : 'text')
}

const string = String.raw`"(?:[^"\\\n]|\\.)*"|'[^'\n]*'`
const value = String.raw`\b(?:true|false|null|\d+(?:\.\d+)?)\b`
const markup = /(?<comment><!--[^]*?-->)|(?<key><[/?!]?[\w:.-]+|[/?]?>)|(?<string>"[^"]*")/g
const assignments = new RegExp(String.raw`(?<comment>^\s*[#!;].*)|(?<key>^[^=:\n]+(?=[=:]))`, 'gm')
const grammars = {
  json: new RegExp(`(?<key>"(?:[^"\\\\\\n]|\\\\.)*"(?=\\s*:))|(?<string>${string})|(?<value>${value})`, 'g'),
  yaml: new RegExp(String.raw`(?<comment>(?<=^|\s)#.*)|(?<key>^[ \t-]*[^\s#:"'][^:#\n]*(?=:(?:\s|$)))|(?<string>${string})|(?<value>${value})`, 'gm'),
  xml: markup, html: markup, properties: assignments, toml: assignments,
}

// highlight wraps tokens in spans. Long content is left plain to keep typing responsive.
function highlight(text, format) {
  const grammar = grammars[format]
  if (!grammar || text.length > 100_000) return text
  const out = []
  let at = 0
  for (const m of text.matchAll(grammar)) {
    const [kind] = Object.entries(m.groups).find(([, v]) => v !== undefined)
    out.push(text.slice(at, m.index), html`<span class="is-${kind}">${m[0]}</span>`)
    at = m.index + m[0].length
  }
  return [...out, text.slice(at)]
}

// Editor overlays a textarea on a highlighted copy of its content.
export const Editor = ({ label, value, format, change }) => html`<div class="editor">
  <pre aria-hidden="true">${highlight(value, format)}${'\n'}</pre>
  <textarea aria-label=${label} spellcheck="false" wrap="off" value=${value} onInput=${e => change(e.target.value)}></textarea></div>`
