// Package gates implements `bench gates`, which measures the speed and the accuracy of the quality gates. GATES.md in
// the parent directory has the method and the figures.
//
// Each part has a file and an entry in parts. Python scripts in this directory run the baselines from other projects;
// their packages are listed in requirements.txt and are installed into a cached virtual environment on first use.
package gates
