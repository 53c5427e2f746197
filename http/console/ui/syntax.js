// The server's check for broken text.
import { html } from './ui.js'
import { t } from './i18n.js'
import { ask } from './api.js'
import { translateMessage } from './server-texts.js'
import { formatOf } from './editor.js'

export const check = async (params, signal) => (await ask('v1/cs/configs/check', params, signal)).data

// syntaxErrorOf returns {line, message}, or null. If the check fails, it returns {unchecked, message}.
export async function syntaxErrorOf(dataId, type, content, signal) {
  const { right, line, reason } = content ? await check({ dataId, type, content }, signal).catch(() => ({})) : { right: true }
  if (right) return null
  const format = ['text', 'unset'].includes(type) ? formatOf(null, dataId.toLowerCase()) : type
  return describeSyntaxError({ unchecked: right === undefined, format, line, reason })
}

// describeSyntaxError turns what the server reports into a result of syntaxErrorOf.
export function describeSyntaxError({ unchecked, format, line, reason }) {
  if (unchecked) return { unchecked, message: t('The syntax could not be checked.') }
  const values = { line, format: format.toUpperCase(), why: translateMessage(reason) }
  return { line, message: line ? t('Invalid {format} at line {line}: {why}', values) : t('Invalid {format}: {why}', values) }
}

// forces reports whether a user who goes on overrides an error. What is unchecked is left to the server.
export const forces = syntaxError => Boolean(syntaxError) && !syntaxError.unchecked

export const SyntaxNote = ({ of: syntaxError }) => syntaxError && html`<p class="note" role="alert">${syntaxError.message}</p>`
