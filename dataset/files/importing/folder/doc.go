// Package folder groups a folder of labelled files into examples. It decides which files belong together, which member
// name each file gets, and which files belong to no example.
//
// # What it owns
//
// A file name consists of a stem, words and a type: frame_0.5.seg.png has the stem frame_0.5, the word seg and the type
// png. Files with the same stem form an example. A part that starts with a digit is never a word. Whether any other
// part is a word is inferred from the whole folder: seg names a member in x.seg.png if x.png also exists, or if most
// stems have a seg file, whereas in john.smith.png, among other people's names, smith belongs to the stem. These
// guesses are reported in [Folder.Notes], and the caller can list the words instead.
//
// The siblings of a folder named "images" hold further files of the same examples: labels/a.txt and masks/a.png belong
// to images/a.jpg. Folders named after the levels of a factor supply that factor's values ([Folder.Levels]). A COCO
// file yields one record per image ([ReadCOCO]), and the class names of a YOLO dataset are read from its data.yaml or
// classes.txt.
//
// [ReadAnnotations] reads the objects of a folder in any known format, and [EachFormat] does so for package realdata.
// [ReadOutput] divides what one call of a generator has written into samples, by their names and numbers.
// [Search.ReadLists] reads lists of files with their texts or classes, and [Search.ReadRows] tables with their numbers.
//
// # Failures
//
// An error that the user must fix names the file. Labels that cannot be paired with one image are an error, and never
// leave an image without objects.
package folder
