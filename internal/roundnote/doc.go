// Package roundnote declares a type of [hone/loop/roundnote] at the path by which released APIs name it.
package roundnote
