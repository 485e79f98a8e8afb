"""MkDocs hooks for "make docs-site". They adapt docs/, which is written to be read on GitHub."""

import posixpath
import re
from pathlib import Path


def on_config(config):
    """Replaces each directory in the navigation with the pages in it."""
    docs = Path(config["docs_dir"])

    def expand(entry):
        if isinstance(entry, list):
            return [expand(item) for item in entry]
        if isinstance(entry, dict):
            return {title: expand(item) for title, item in entry.items()}
        if entry.endswith("/"):
            return sorted(entry + page.name for page in (docs / entry).glob("*.md"))
        return entry

    config["nav"] = expand(config["nav"])
    return config


def on_page_markdown(markdown, page, config, **_):
    """Points links that leave docs/ at the source repository, and unescapes pipes in tables."""
    directory = posixpath.join("docs", posixpath.dirname(page.file.src_uri))

    def rewrite(link):
        target = posixpath.normpath(posixpath.join(directory, link[1]))
        if target.startswith("docs/"):
            return link[0]
        return f"]({config['extra']['source_url']}{target})"

    # GitHub needs a backslash before a pipe in a table's code span, but MkDocs would print it.
    markdown = re.sub(r"(?m)^\|.*", lambda row: row[0].replace("\\|", "|"), markdown)
    return re.sub(r"\]\((\.\./[^)]+)\)", rewrite, markdown)
