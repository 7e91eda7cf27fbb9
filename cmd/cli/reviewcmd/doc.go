// Package reviewcmd implements `hone review`: listing a campaign's review queue, saving its samples, and recording
// verdicts.
package reviewcmd
