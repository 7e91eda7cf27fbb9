// Package wait has the ways of waiting that a context can cancel: for a time, for a channel, and with exponential
// backoff.
package wait
