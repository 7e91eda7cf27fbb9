// Package humanize formats numbers and untrusted text for human readers, consistently across command output, messages
// and HTML pages.
package humanize
