// Package assetcmd implements `hone asset`.
package assetcmd
