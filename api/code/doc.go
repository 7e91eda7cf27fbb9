// Package code describes a project's generator by its command and its files. It is not a public API.
package code
