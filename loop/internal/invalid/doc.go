// Package invalid builds the validation errors of package loop and its subpackages. An [Error] names the field, the
// problem and a remedy. Other packages use it as loop.Error.
package invalid
