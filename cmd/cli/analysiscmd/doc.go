// Package analysiscmd implements the commands that analyse a model's results: `hone slices`, `gaps` and `report`.
package analysiscmd
