// Package samplename reads the name of a sample from its row in a manifest.
package samplename
