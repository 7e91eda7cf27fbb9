// Package detectors implements `bench detectors`, which applies the rules of package detection to the output of real
// detectors. The script real/scene_detections.py trains those. NIGHTLY.md in the parent directory has the figures.
//
//   - training.go: the file that the script writes for each seed
//   - gate.go: how often a night refuses an equal or a faulty model
//   - figure.go: the interval of the mAP50
//   - drafts.go: the work that the drafted boxes leave to people
package detectors
