// Package pythonpackage runs modules of the Python package that is embedded in the binary, so that users need not install
// it. They are the taggers of hone tag, and the pretrained encoders of hone make and hone night.
package pythonpackage
