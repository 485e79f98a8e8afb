// The tests select a version of kind with -modfile.
module library

go 1.26
