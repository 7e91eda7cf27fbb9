// Package describe words the API's results for people, once for the commands, the report and the web UI:
//
//	api.Tilt, api.Gaps, ... ─▶ Tilt, Gaps, ... ─▶ Document ─┬─▶ Document.HTML
//	                                                        └─▶ cmdutil.WriteDocument
//
// Each subject has one function, which returns nil if there is nothing to say. A [Document] holds plain text, which may
// come from users: its renderers escape it. The package makes no requests and returns no errors of its own.
package describe
