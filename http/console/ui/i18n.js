// Localization. The source has the English texts; zh.js maps them to Chinese.
import zh from './zh.js'

export const language = localStorage.getItem('nactor-language') ?? (navigator.language.startsWith('zh') ? 'zh' : 'en')
document.documentElement.lang = language

export function setLanguage(to) {
  localStorage.setItem('nactor-language', to)
  location.reload()
}

// t translates a text to the user's language and replaces each {name} with values.name.
export function t(text, values = {}) {
  const translated = language === 'zh' ? zh[text] ?? text : text
  return translated.replace(/\{(\w+)\}/g, (_, name) => values[name])
}

const numbers = new Intl.NumberFormat(language, { maximumFractionDigits: 1 })
export const number = n => numbers.format(n)
export const time = at => new Date(at).toLocaleString(language)
