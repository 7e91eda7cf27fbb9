// Package looptest supports the tests of package loop and its subpackages. It has example spaces, rapid generators of
// spaces and evidence lines, naive reference implementations, and the comparison with golden files.
//
// It imports package space, so the tests of space and sample that use it are external test packages.
package looptest
