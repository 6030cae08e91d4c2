// Uploads an ONNX file of a detector. The server asks for what it cannot recognise.
import { useState } from "preact/hooks";
import { ApiError, upload } from "../api";
import { formatBytes } from "../format";
import { t } from "../i18n";
import { Operations } from "../operations";
import { announce } from "../ui/Dialog";
import { Field, Form, Option, Values } from "../ui/Form";

/** As on the server. A browser cannot read a refusal before it has sent the file. */
const MAX_BYTES = 500_000_000;
const FAMILIES: Option[] = [
  ["", t("Recognise it")],
  ["yolox", "YOLOX"],
  ["yolo", "YOLOv8–11"],
  ["detr", "DETR"],
  ["rt-detr", "RT-DETR"],
  ["d-fine", "D-FINE"],
  ["rf-detr", "RF-DETR"],
];
type Family = Operations["add_detector"][0]["family"];

export function AddDetector({ onAdded }: { onAdded: () => void }) {
  const [sent, setSent] = useState<number | null>(null); // a share of the file
  const [round, setRound] = useState(0); // a new one empties the form
  const add = async (values: Values) => {
    const file = values.get("file") as File;
    if (file.size > MAX_BYTES) throw ApiError.at("file", t("The file has more than {0}.", formatBytes(MAX_BYTES)));
    const family = values.text("family") as Family;
    const given = { file_name: file.name, name: values.text("name"), classes: values.text("classes"), ...(family && { family }) };
    const onSent = (bytes: number) => setSent(bytes / file.size);
    const added = await upload("add_detector", given, file, onSent, new AbortController().signal).finally(() => setSent(null));
    announce(t("{0} was added", added.name));
    setRound(round + 1);
    onAdded();
  };
  return (
    <details class="add-detector">
      <summary>{t("Add your own detector")}</summary>
      <Form key={round} submit={t("Upload and try")} onSubmit={add}>
        <Field
          name="file"
          type="file"
          accept=".onnx"
          required
          label={t("ONNX file")}
          hint="YOLOX, YOLOv8–11, DETR, RT-DETR, D-FINE, RF-DETR"
        />
        <Field name="name" label={t("Name")} hint={t("Empty: the name of the file.")} />
        <Field name="family" label={t("Model family")} options={FAMILIES} />
        <Field
          name="classes"
          label={t("Classes of the model")}
          placeholder="person, car, dog"
          hint={t("All of them in English, in the model’s order. Empty: those of the file, or of COCO.")}
        />
        {sent !== null && (
          <div class="model-state" role="status">
            {sent < 1 ? <progress aria-label={t("ONNX file")} value={sent} /> : t("Trying it on a known sample")}
          </div>
        )}
      </Form>
    </details>
  );
}
