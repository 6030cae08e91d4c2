"""One folder or one file for each process, which connects the packages that the process needs.

A folder begins at its `main.py`. No role imports another or holds SQL: shared state is in
`kilocam.run.installation`.
"""
