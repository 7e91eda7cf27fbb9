// Package assets has the routes of the asset catalogue, and freezes the asset queries of spaces.
//
// A batch of assets becomes one pack and one list in the lake, and one change in the catalogue. The server hashes the
// content, but never opens or fetches an asset: the importing client does.
//
// # Rules guarded here
//
// C16 (the server hashes what it stores), C17, C18, C35, C37.
package assets
