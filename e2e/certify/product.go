package certify

import (
	"bytes"
	"errors"
	"fmt"
	"net/mail"
	"net/url"
	"regexp"
	"slices"
	"strings"

	yaml "go.yaml.in/yaml/v4"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/input"
	"github.com/kluster-project/kluster/internal/base/xslices"
)

// Product describes the product being certified, in the format of PRODUCT.yaml.
type Product struct {
	Vendor           string `yaml:"vendor"` // the legal entity that filed the CNCF participation form
	Name             string `yaml:"name"`
	Version          string `yaml:"version"` // product version, not Kubernetes version
	WebsiteURL       string `yaml:"website_url"`
	RepoURL          string `yaml:"repo_url,omitempty"`
	DocumentationURL string `yaml:"documentation_url"`
	ProductLogoURL   string `yaml:"product_logo_url,omitempty"`
	Type             string `yaml:"type"` // one of productTypes
	Description      string `yaml:"description"`
	ContactEmail     string `yaml:"contact_email_address"`
}

// productTypes lists the types that the verify-conformance bot accepts.
var productTypes = []string{"distribution", "hosted platform", "installer"}

// LoadProduct reads a PRODUCT.yaml file.
func LoadProduct(file string) (Product, error) {
	var p Product
	data, err := input.Definition.ReadFile(file)
	if err != nil {
		return p, failure.With(fmt.Errorf("reading product file: %w", err), productHint())
	}
	d := yaml.NewDecoder(bytes.NewReader(data))
	d.KnownFields(true)
	if err := d.Decode(&p); err != nil {
		return p, failure.With(fmt.Errorf("reading product file %s: %w", file, err), productHint())
	}
	return p, nil
}

func productHint() failure.Option {
	required := xslices.Filter(Product{}.fields(), func(f field) bool { return f.required })
	names := xslices.Map(required, func(f field) string { return f.name })
	return failure.Hint("provide a PRODUCT.yaml with the fields %s", strings.Join(names, ", "))
}

// field pairs a PRODUCT.yaml field with the verify-conformance bot's rule for validating it.
type field struct {
	name, value string
	required    bool
	check       func(string) error
}

func (p Product) fields() []field {
	return []field{
		{"vendor", p.Vendor, true, nil},
		{"name", p.Name, true, nil},
		{"version", p.Version, true, nil},
		{"type", p.Type, true, checkType},
		{"description", p.Description, true, nil},
		{"website_url", p.WebsiteURL, true, checkURL},
		{"repo_url", p.RepoURL, false, checkURL},
		{"documentation_url", p.DocumentationURL, true, checkURL},
		{"product_logo_url", p.ProductLogoURL, false, checkURL},
		{"contact_email_address", p.ContactEmail, true, checkEmail},
	}
}

// Check returns a *refusal that names each missing or invalid field.
func (p Product) Check() error {
	var r reasons
	p.check(&r)
	return r.err()
}

// check adds a refusal reason to r for each missing or invalid field.
func (p Product) check(r *reasons) {
	for _, f := range p.fields() {
		switch {
		case strings.TrimSpace(f.value) == "":
			if f.required {
				r.add("%s has no %s", productFile, f.name)
			}
		case f.check != nil:
			if err := f.check(f.value); err != nil {
				r.add("%s: %s %q: %v", productFile, f.name, f.value, err)
			}
		}
	}
}

func checkType(value string) error {
	if !slices.Contains(productTypes, value) {
		return fmt.Errorf("must be one of %q", productTypes)
	}
	return nil
}

func checkURL(value string) error {
	u, err := url.ParseRequestURI(value)
	if err != nil {
		return err
	}
	if u.Scheme != "http" && u.Scheme != "https" || u.Host == "" {
		return errors.New("must be an http or https URL")
	}
	return nil
}

func checkEmail(value string) error {
	_, err := mail.ParseAddress(value)
	return err
}

var nonAlphanumeric = regexp.MustCompile(`[^a-z0-9]+`)

// dirName returns the product's directory name in a submission.
func (p Product) dirName() string {
	return strings.Trim(nonAlphanumeric.ReplaceAllString(strings.ToLower(p.Name), "-"), "-")
}
