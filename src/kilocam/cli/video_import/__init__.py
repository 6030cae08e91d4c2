"""Imports video files from the command line: `kilocam import` and `kilocam demo FILE`."""
