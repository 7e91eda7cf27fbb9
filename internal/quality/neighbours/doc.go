// Package neighbours declares a type of [hone/media/quality/neighbours] at the path by which released APIs name it.
package neighbours
