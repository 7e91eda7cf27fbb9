// Package fleet gives a project's generator to the workers of a shared server (C44).
//
// [Session.Join] stores its manifest and files, and decides the name by which campaigns ask for it. [Session.Follow]
// tells the user which workers serve it, and why the others do not. Package serving is the workers' side.
package fleet
