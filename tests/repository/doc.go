// Package repository tests the source tree itself: its imports, rules, links and CI scripts.
package repository
