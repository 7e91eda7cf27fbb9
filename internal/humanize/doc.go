// Package humanize formats numbers and untrusted text for human readers, consistently across command output, messages
// and HTML pages. It also reads the shares that users type, and finds the word that a misspelling stands for.
package humanize
