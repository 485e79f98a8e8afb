// Command hello is the program that ko publishes.
package main

import "fmt"

func main() { fmt.Println("hello") }
