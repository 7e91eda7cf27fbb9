// Package mediareader checks and shows clips, DICOM files, volumes and arrays, by running media_reader.py.
//
// # What it owns
//
// It keeps at most one Python process for each core, and fewer if [LimitMemory] requires that. They read volumes and
// arrays a few slices at a time. They start on demand, and end when they have been idle for a minute or this process
// dies. The interpreter is HONE_PYTHON, the one beside this binary, or the first in PATH.
//
// A preview is one frame or slice as a PNG of 8 or 16 bits. Previews are computed on demand and cached in memory. They
// are never stored, so they cannot reach an export.
//
// # Failures
//
// Files are untrusted. A process has limits on time and memory, and gets no credentials. Damage is no error, but
// [Reading.Problem]; so is a file that ends two processes. An error means that this machine cannot read the file, and
// says what to install.
package mediareader
