// Package archtest tests the repository's structure: which imports are allowed, and that every
// package has a doc comment. It contains only tests.
package archtest
