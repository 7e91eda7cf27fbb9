//go:build !amd64

package fastjpeg

const hasTransform = false

func inverseTransform(*block, *byte, int) { panic("fastjpeg: no transform for this architecture") }
