// Package attention lists what needs a person, and has the routes for that list and its alerts and webhooks.
//
// [List] is a pure function of [Facts], which a [Source] reads from the state, the leader and the view. `hone status`,
// the web UI and package webhook all show its result. No route returns a webhook's URL or secret.
package attention
