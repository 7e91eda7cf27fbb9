// Package examples embeds the example projects.
package examples

import "embed"

// Projects has a folder for each project that hone init writes. The default is starter.
//
//go:embed */*.py */*.md */requirements.txt */*.yaml python/*.csv text/*.csv
var Projects embed.FS
