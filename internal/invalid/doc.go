// Package invalid builds validation errors. An [Error] names the field, the problem and a remedy. Its public name is
// loop.Error.
package invalid
