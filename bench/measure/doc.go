// Package measure has what the benchmarks share: a measured figure with its confidence interval ([Measure]), its output
// as a table, JSON lines or Markdown, the CPU time and memory of a process, and the handling of common flags.
package measure
