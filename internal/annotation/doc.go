// Package annotation declares a type of [hone/media/annotation] at the path by which released APIs name it.
package annotation
