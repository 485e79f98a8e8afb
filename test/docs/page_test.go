package docs_test

import (
	"os"
	"regexp"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
)

// page returns the text of a file in docs.
func page(name string) string {
	GinkgoHelper()
	data, err := os.ReadFile("../../docs/" + name)
	Expect(err).NotTo(HaveOccurred())
	return string(data)
}

// section returns the text from a heading of a page to the next one.
func section(name, heading string) string {
	GinkgoHelper()
	_, text, found := strings.Cut(page(name), "## "+heading+"\n")
	Expect(found).To(BeTrue(), "%s has no section %q", name, heading)
	text, _, _ = strings.Cut(text, "\n##")
	return text
}

// blocks returns the contents of the code blocks in a language.
func blocks(text, language string) []string {
	var found []string
	for _, match := range regexp.MustCompile("(?ms)^```"+language+"\n(.*?)^```$").FindAllStringSubmatch(text, -1) {
		found = append(found, match[1])
	}
	return found
}

// onlyBlock is like blocks, for a page that has exactly one such block.
func onlyBlock(text, language string) string {
	GinkgoHelper()
	found := blocks(text, language)
	Expect(found).To(HaveLen(1), "%s blocks", language)
	return found[0]
}

// step is a command, without its prompt and comment, and the output that the page shows for it.
type step struct{ command, output string }

// steps returns the commands in all console blocks.
func steps(text string) []step {
	var found []step
	for line := range strings.Lines(strings.Join(blocks(text, "console"), "")) {
		if command, ok := strings.CutPrefix(line, "$ "); ok {
			command, _, _ = strings.Cut(command, "  #")
			found = append(found, step{command: strings.TrimSpace(command)})
		} else {
			found[len(found)-1].output += line
		}
	}
	return found
}
